# Without inspect-delay HAProxy never sees the status. Buoy refuses by it all the same.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
listen w
  bind 127.0.0.1:8002
  tcp-response content reject if METH_POST { status 200 }
  server s 127.0.0.1:8001
X
echo "$(code 8002) $(code 8002 -d a)"
#> 200 000
