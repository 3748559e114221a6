#!/usr/bin/env bash
# run.sh NAME: one script with the balancer $HAPROXY (default: the built one), in a folder and a network of its own. All that it
# started ends with it, at the latest after 110 s.
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
work="$(mktemp -d)"; trap 'rm -rf "$work"' EXIT
if [ -z "${HAPROXY:-}" ]; then mkdir "$work/bin"; ln -s "$here/../../../out/buoy" "$work/bin/haproxy"; HAPROXY="$work/bin/haproxy"; fi
# $PROGRAM is the balancer itself. $HAPROXY runs it as deployed, unless the script says "# Unconfined: REASON".
export PROGRAM="$HAPROXY"
if ! grep -q '^# Unconfined: .' "$here/$1.sh"; then
  mkdir "$work/deployed"; HAPROXY="$work/deployed/haproxy"
  printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' "$here/../../tools/deployed.sh" "$PROGRAM" >"$HAPROXY"; chmod +x "$HAPROXY"
fi
cd "$work" && env HAPROXY="$HAPROXY" timeout -k 5 110 unshare --net --pid --fork --kill-child --mount-proc \
  bash -c 'ip link set lo up; . "$0/lib.sh"; . "$0/$1.sh"; log="$(tail -5 log 2>/dev/null)"; echo "$log" >&2' "$here" "$1"
