#!/usr/bin/env bash
# run.sh [GROUP...]: compares $BUOY with HAProxy 3.2 cell by cell, on a loopback of its own. It needs root.
# docs/dev/testing.md, "Conformance tables", has the variables.
set -eu
here=$(dirname "$(realpath "$0")")
if [ "${APART:-}" != 1 ]; then
  BUOY=$(realpath "${BUOY:-$here/../../../out/buoy}") OUT=$(realpath -m "${OUT:-$here/../../../out/conformance}")
  export APART=1 PYTHONDONTWRITEBYTECODE=1 TZ=UTC BUOY OUT HAPROXY=$here/../../tools/newest.sh
  mkdir -p "$OUT"
  exec timeout -s KILL 3000 unshare -mnp --fork --kill-child --mount-proc --propagation private "$here/run.sh" "$@"
fi
mount -t tmpfs t /run
mkdir /run/w
cd /run/w
ip link set lo up
ulimit -n 19000
/usr/bin/python3 "$here/main.py" "$@"
