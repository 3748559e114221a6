#!/usr/bin/env bash
# Fuzzes the running program from outside. Each target has its own processes, network and directory. Needs root.
#   tests/balancer/live/run.sh --minutes 10 [TARGET]...    the targets side by side, with a new seed or $BUOY_SEED_FROM
#   tests/balancer/live/run.sh --inputs 200 [TARGET]...    so many inputs each, with a fixed seed
# $BUOY is the program, by default out/buoy. A target passes if its processes live, log no internal fault and serve a
# good request, and if its outcomes show that the inputs have reached the parser.
set -euo pipefail
tests="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
case "${1:-}" in
  --minutes) seed="${BUOY_SEED_FROM:-$RANDOM}" ;;
  --inputs) seed=1 ;;
  *) sed -n '3,4s/^# *//p' "$0" >&2; exit 2 ;;
esac
amount=("$1" "$2"); shift 2
[ $# -gt 0 ] || set -- ring keyed-ring heartbeat witness http1 http2 http3 proxy tls http1-server http2-server \
  fastcgi spoe dns syslog
BUOY="$(realpath "${BUOY:-$tests/../../out/buoy}")"
export BUOY PYTHONPATH="$tests"
work="$(mktemp -d)"
trap 'jobs -pr | xargs -r kill -KILL; rm -rf "$work"' EXIT
ulimit -c 0

started=() status=0
for target; do
  mkdir "$work/$target"; touch "$work/$target/log"
  # All that a target has started ends with its PID namespace.
  env -C "$work/$target" unshare --net --pid --fork --kill-child --mount-proc sh -c 'ip link set lo up; exec "$@"' - \
    /var/cache/buoy/aioquic/bin/python -Bm live "$target" "$seed" "${amount[@]}" >"$work/$target.out" 2>&1 &
  started+=($!)
done
for job in "${started[@]}"; do
  wait "$job" || status=1
  cat "$work/$1.out"; shift
done
exit $status
