#!/usr/bin/env bash
# Unpacks packages of a Debian release into the user's cache, once, and prints the folder. It needs no root and leaves the
# machine's own apt alone. BUOY_MIRROR names another mirror than the one that the machine gets Debian from.
#   packaging/sysroot.sh SUITE ARCH PACKAGE…
set -euo pipefail
suite="$1" arch="$2"; shift 2
folder="${XDG_CACHE_HOME:-$HOME/.cache}/buoy/sysroot-$suite-$arch-$(cksum <<<"$*" | cut -d' ' -f1)"
[ ! -d "$folder" ] || { echo "$folder"; exit; }
fail() { echo "buoy: $*" >&2; exit 1; }
keys=/usr/share/keyrings/debian-archive-keyring.gpg
[ -e $keys ] || fail "$keys is missing (package debian-archive-keyring)"
mirror="${BUOY_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}"
[ -n "$mirror" ] || fail "apt knows no mirror of Debian: run apt-get update, or name one in BUOY_MIRROR"

mkdir -p "${folder%/*}"; work="$(mktemp -d "$folder.XXXX")"; trap 'rm -rf "$work"' EXIT
cd "$work"; mkdir -p lists/partial none root/var/lib/dpkg/info; : >status
echo "deb [signed-by=$keys] $mirror $suite main" >sources.list
apt=(apt-get -q -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o Acquire::Languages=none -o "Dir::Cache=$work"
  -o "Dir::State::Lists=$work/lists" -o "Dir::State::Status=$work/status"
  -o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/none")
echo "buoy: fetching $* of Debian $suite for $arch" >&2
{ "${apt[@]}" update && "${apt[@]}" download "$@"; } >log 2>&1 || { cat log >&2; fail "$mirror did not deliver them; BUOY_MIRROR names another mirror"; }
# With as much of dpkg's database as image.sh reads.
for package in *.deb; do
  dpkg-deb -X "$package" root | cut -c2- >"root/var/lib/dpkg/info/${package%%_*}.list"
  { dpkg-deb -f "$package"; printf 'Status: install ok installed\n\n'; } >>root/var/lib/dpkg/status
done
# An absolute link would lead to this machine's own libraries.
find root -type l -lname '/*' | while read -r link; do ln -sfnr "root$(readlink "$link")" "$link"; done
mv root "$folder"; echo "$folder"
