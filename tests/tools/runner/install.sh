#!/usr/bin/env bash
# install.sh [--check] [build | default | long]: installs what that group of packages.txt and the groups before it lack.
# Needs root and apt. With --check it installs nothing, and fails if something is missing.
# What this system's apt does not have is noted in a file, and the tests that need it are skipped.
set -euo pipefail
here="$(dirname "${BASH_SOURCE[0]}")"
check=; [ "${1:-}" != --check ] || { check=1; shift; }
case "${*:-default}" in
build) groups=build ;;
default) groups='build|default' ;;
long) groups='build|default|long' ;;
*) echo "usage: $0 [--check] [build | default | long]" >&2; exit 2 ;;
esac
# skips.py names the same file. A new release of the system gets a new one.
unavailable="${DPKG_ROOT:-}/var/cache/buoy/unavailable-$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)"
is_unavailable() { grep -qsxF "$1" "$unavailable"; }
do_without() {
  mkdir -p "${unavailable%/*}"; printf '%s\n' "$@" >>"$unavailable"
  echo "buoy: this system has no $*, so the tests that need that are skipped" >&2
}
http3() { [ "$groups" = build ] || is_unavailable aioquic || "$here/../../balancer/http3/packages.sh" "$@"; }

# Debian has no oauth2-proxy. Without it one scenario is skipped, so a failure ends nothing.
oauth2="${DPKG_ROOT:-}/var/cache/buoy/oauth2-proxy"
if [[ -z $check && $groups = *long && ! -x $oauth2/bin/oauth2-proxy ]] && command -v micromamba >/dev/null; then
  micromamba create -qy -p "$oauth2" -c conda-forge oauth2-proxy >&2 || echo "buoy: oauth2-proxy is not installed" >&2
fi

installed="$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' 2>/dev/null || true)"
missing=()
while read -r group package _; do
  [[ $group =~ ^($groups)$ ]] || continue
  # Kubernetes' own package has the same file.
  [ "$package" != kubernetes-client ] || ! command -v kubectl >/dev/null || continue
  grep -qxF "$package installed" <<<"$installed" || is_unavailable "$package" || missing+=("$package")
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
# Lists that are incomplete must not make packages count as unavailable.
quietly apt-get update -q
known="$(apt-cache madison dpkg "${missing[@]}" 2>/dev/null)"
grep -q '^ *dpkg |' <<<"$known" || { echo "$0: apt has no list of this system's packages" >&2; exit 1; }
available=()
for package in "${missing[@]}"; do
  if grep -qF " $package |" <<<" ${known//$'\n'/$'\n' }" || grep -qE "^build +$package( |$)" "$here/packages.txt"; then
    available+=("$package")
  else
    do_without "$package"
  fi
done
if [ ${#available[@]} -gt 0 ]; then
  quietly env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    -o Dpkg::Options::=--force-confold "${available[@]}"
fi
# The clients of HTTP/3 come from other suites of Debian's mirror.
if [ "$groups" != build ] && ! http3 --check && ! grep -qx ID=debian /etc/os-release; then
  do_without aioquic libngtcp2-16 ngtcp2-client
fi
quietly http3
