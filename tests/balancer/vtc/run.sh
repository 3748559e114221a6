#!/usr/bin/env bash
# Runs programs of this folder under varnishtest (Debian's package varnish).
#   tests/balancer/vtc/run.sh [-o] [-v] [FILE.vtc …]     all of them without FILE; -o: with HAProxy 3.2; -v: always the log
# The program is BUOY_PROGRAM, else out/buoy. It runs as deployed. A file that says "# Unconfined: REASON" needs
# that reason in UNCONFINED.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
root="$(cd "$here/../../.." && pwd)"
original='' verbose=''
while getopts ov option; do
  case $option in o) original=1 ;; v) verbose=-v ;; *) exit 64 ;; esac
done
shift $((OPTIND - 1))
[ $# -gt 0 ] || set -- "$here"/*/*.vtc

# Paths of sockets end at 107 bytes, so the folder's own path is short.
TMPDIR="$(mktemp -d /tmp/vtc.XXXXXX)"; export TMPDIR
trap 'rm -rf "$TMPDIR"' EXIT
if [ -n "$original" ]; then
  HAPROXY_PROGRAM="$root/tests/tools/newest.sh"
else
  program="${BUOY_PROGRAM:-$root/out/buoy}"
  ln -s "$program" "$TMPDIR/haproxy"
  HAPROXY_PROGRAM="$TMPDIR/haproxy"
fi
printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' "$root/tests/tools/deployed.sh" "$HAPROXY_PROGRAM" >"$TMPDIR/haproxy.sh"
chmod +x "$TMPDIR/haproxy.sh"
HAPROXY_PROGRAM="$TMPDIR/haproxy.sh"
export HAPROXY_PROGRAM HAPROXY_ARGS="${HAPROXY_ARGS--dM}"
# The driver ends programs by SIGINT: it must not be inherited as ignored.
env --default-signal=INT,TERM varnishtest -k -j 2 -t 100 ${verbose:+"$verbose"} "$@"
