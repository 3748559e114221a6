#!/usr/bin/env bash
# install.sh [--check] [build | default | long]: installs what that group of packages.txt and the groups before it lack.
# Needs root on Debian. With --check it installs nothing, and fails if something is missing.
set -euo pipefail
here="$(dirname "${BASH_SOURCE[0]}")"
check=; [ "${1:-}" != --check ] || { check=1; shift; }
case "${*:-default}" in
build) groups=build ;;
default) groups='build|default' ;;
long) groups='build|default|long' ;;
*) echo "usage: $0 [--check] [build | default | long]" >&2; exit 2 ;;
esac
http3() { [ "$groups" = build ] || "$here/../http3/packages.sh" "$@"; }

installed="$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' 2>/dev/null || true)"
missing=()
while read -r group package _; do
  [[ $group =~ ^($groups)$ ]] || continue
  # Kubernetes' own package has the same file.
  [ "$package" != kubernetes-client ] || ! command -v kubectl >/dev/null || continue
  grep -qxF "$package installed" <<<"$installed" || missing+=("$package")
done <"$here/packages.txt"
if [ ${#missing[@]} = 0 ] && http3 --check; then exit 0; fi
[ -z "$check" ] || exit 1
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  echo "$0 needs root and apt-get. Missing: ${missing[*]:-ngtcp2 or aioquic}" >&2; exit 1
fi

# No daemon may start by itself on the machine that tests. The lock keeps a second run from saving this one's policy.
policy="${DPKG_ROOT:-}/usr/sbin/policy-rc.d"
exec 9<"${policy%/*}"; flock 9
[ ! -e "$policy" ] || mv -n "$policy" "$policy.before-buoy"
trap 'rm -f "$policy"; [ ! -e "$policy.before-buoy" ] || mv "$policy.before-buoy" "$policy"' EXIT
printf '#!/bin/sh\nexit 101\n' >"$policy"; chmod 755 "$policy"

quietly() { local output; output="$("$@" 2>&1 </dev/null 9<&-)" || { echo "$output" >&2; exit 1; }; }
echo "buoy: installing ${missing[*]:-ngtcp2 and aioquic}" >&2
if [ ${#missing[@]} -gt 0 ]; then
  quietly apt-get update -q
  quietly env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    -o Dpkg::Options::=--force-confold "${missing[@]}"
fi
quietly http3
