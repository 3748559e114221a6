#!/usr/bin/env bash
# bare.sh [--debian-13] [--new] COMMAND...: runs a command in this checkout as on a new machine, in a minimal Debian 12
# or 13 with only the .NET SDK.
# Nothing beside the checkout is there, and only changes of the checkout and of NuGet's cache last.
# The root has what "./buoy test" installs. That layer is kept until the list of packages changes; --new leaves it out.
# Needs root and debootstrap.
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo "bare.sh needs root" >&2; exit 1; }
checkout="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)" cache=/var/cache/buoy/bare
apart=(unshare --mount --pid --ipc --fork --kill-child)

if [ "${1:-}" = --enter ]; then # --enter LOWER-LAYERS DIRECTORY COMMAND...
  root=$3/root; mkdir -p "$3"/{changes,work,root}
  mount -t overlay bare -o "lowerdir=$2,upperdir=$3/changes,workdir=$3/work" "$root"
  share() { mkdir -p "$1" "$root$2"; mount --rbind "$1" "$root$2"; }
  share "$3/tmp" /tmp; chmod 1777 "$root/tmp"
  share /dev /dev; share /sys /sys; mount -t proc proc "$root/proc"; mount -t tmpfs -o mode=755 run "$root/run"
  sdk="$(dirname "$(realpath "$(command -v dotnet)")")" history="$(cd "$checkout"; realpath "$(git rev-parse --git-common-dir)")"
  for directory in "$sdk" "$checkout" "$history" "$HOME/.nuget"; do share "$directory" "$directory"; done
  cp /etc/{hosts,resolv.conf} "$root/etc/"
  shift 3
  # Not chroot: below that nobody can make a user namespace.
  cd "$root"; pivot_root . mnt; hash -r; umount -l /mnt; cd "$checkout"
  mapfile -t network < <(env | grep -iE '^((https?|no)_proxy|NUGET_CERT_REVOCATION_MODE)=')
  # This shell stays, because process 1 must collect the orphans.
  env -i "${network[@]}" HOME="$HOME" TERM="${TERM:-dumb}" DOTNET_ROOT="$sdk" PATH="/usr/sbin:/usr/bin:$sdk" "$@"
  exit
fi

suite=bookworm
if [ "${1:-}" = --debian-13 ]; then suite=trixie cache=$cache-trixie; shift; fi
mkdir -p "$cache"; exec 9>"$cache/lock"; flock 9
if [ ! -d "$cache/base" ]; then
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' "Origin: Debian" "Label: Debian" | sed -n 1p)
  rm -rf --one-file-system "$cache/new"
  "${apart[@]}" debootstrap --variant=minbase "$suite" "$cache/new" ${mirror:+"$mirror"} >/dev/null
  # It reaches the mirror and NuGet as this machine does.
  apt-config dump | grep -iE '^Acquire::(Check-|https?::Proxy)' >"$cache/new/etc/apt/apt.conf.d/90host" || true
  [ ! -d /usr/local/share/ca-certificates ] || cp -r /usr/local/share/ca-certificates "$cache/new/usr/local/share/"
  # Nothing here must outlast a power cut, and a slow disk would take minutes to sync.
  echo force-unsafe-io >"$cache/new/etc/dpkg/dpkg.cfg.d/bare"
  mv "$cache/new" "$cache/base"
fi
layers=$cache/base
if [ "${1:-}" = --new ]; then
  shift
else
  packages=$cache/packages-$(cd "$checkout/tests"
    grep -hv '^long' tools/runner/packages.txt tools/runner/install.sh balancer/http3/packages.sh | sha256sum | cut -c-12)
  if [ ! -d "$packages" ]; then
    rm -rf --one-file-system "$cache"/packages-* "$cache/new"
    "${apart[@]}" "$checkout/tests/tools/bare.sh" --enter "$layers" "$cache/new" tests/tools/runner/install.sh
    mv "$cache/new/changes" "$packages"
  fi
  layers=$packages:$layers
fi
flock --unlock 9
run=$(mktemp -d -p "$cache"); trap 'rm -rf --one-file-system "$run"' EXIT
"${apart[@]}" "$checkout/tests/tools/bare.sh" --enter "$layers" "$run" "$@" 9>&-
