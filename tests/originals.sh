#!/usr/bin/env bash
# Makes a root with the newest releases of the originals (Debian unstable), which tests ask instead of the installed
# ones where it is there: tests/originals.sh [FOLDER]. The folder is "sid" beside the repository unless given; then
# BUOY_ORIGINALS has to name it. Needs root, debootstrap and a machine with Debian's packages.
set -euo pipefail
root=${1:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)/sid}
[ "$(id -u)" = 0 ] || { echo "originals.sh: run it as root: debootstrap and chroot need that" >&2; exit 1; }
# Package scripts need /proc. It is mounted in namespaces of the command's own, so nothing outlives it.
inside() { DEBIAN_FRONTEND=noninteractive unshare --pid --fork --mount-proc="$root/proc" chroot "$root" "$@"; }
install_all() {
  inside apt-get update -q
  inside apt-get install -y -q --no-install-recommends --no-upgrade \
    pacemaker pacemaker-cli-utils corosync crmsh haproxy pebble acme.sh frr
}
# HAProxy 3.2 is the reference for behaviour. 3.4 is unpacked beside it, for its new keywords and for benchmarks.
require_haproxy() { # require_haproxy PROGRAM BRANCH
  local found; found=$(chroot "$root" "$1" -v | sed -n 1p)
  [[ $found = "HAProxy version $2."* ]] ||
    { echo "originals.sh: expected HAProxy $2 at $root$1, but found: $found" >&2; exit 1; }
}
finish_haproxy() {
  require_haproxy /usr/sbin/haproxy 3.2
  if [ ! -e "$root/opt/haproxy-3.4/usr/sbin/haproxy" ]; then
    sed 's/ unstable / experimental /' "$root/etc/apt/sources.list" >"$root/etc/apt/sources.list.d/experimental.list"
    inside apt-get update -q
    inside sh -ec 'cd /tmp; apt-get download -q haproxy/experimental
      dpkg -x haproxy_*.deb /opt/haproxy-3.4; rm haproxy_*.deb'
  fi
  require_haproxy /opt/haproxy-3.4/usr/sbin/haproxy 3.4
}
if [ -e "$root/usr/sbin/crm_simulate" ]; then
  # A run that was cut short has left packages unpacked.
  inside dpkg --configure --pending
  [ -e "$root/usr/bin/pebble" ] && [ -e "$root/usr/bin/acme.sh" ] && [ -e "$root/usr/bin/vtysh" ] || install_all
  finish_haproxy
  echo "originals.sh: $root is there already"; exit 0
fi
command -v debootstrap >/dev/null || { echo "originals.sh: debootstrap is missing; install it first" >&2; exit 1; }

# The mirror that this machine uses for its own packages.
mirror=$(apt-get indextargets --format '$(REPO_URI)' "Origin: Debian" "Label: Debian" "Created-By: Packages" | head -1)
debootstrap --variant=minbase unstable "$root" ${mirror:+"$mirror"}

# No daemon may start by itself in there.
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod 755 "$root/usr/sbin/policy-rc.d"
# A mirror that stands still serves a list past its date; the packages in it are signed all the same.
printf 'Acquire::Check-Valid-Until "false";\n' >"$root/etc/apt/apt.conf.d/90dates"
install_all
finish_haproxy
chroot "$root" crm_simulate --version | head -1
