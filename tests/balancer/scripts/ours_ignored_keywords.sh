# Warnings that HAProxy does not give are printed, and do not stop a file with zero-warning.
# shellcheck shell=bash
serve '  zero-warning\n  maxcomprate 100' <<'C'
frontend f
  bind 127.0.0.1:8002
  http-request return status 200 content-type text/plain string "over TCP\n"
C
get 127.0.0.1:8002; grep -o "'.* is ignored.*" log
finish
"$HAPROXY" -c -dW -m 64 -f haproxy.cfg 2>&1 | grep -o "option '.*\|.* is valid"
"$HAPROXY" -c -dW -dM0x50 -dG -f haproxy.cfg 2>&1 | grep -o "option '.*ignored\|.* is valid"
"$HAPROXY" -dt h1 -f haproxy.cfg 2>&1 | grep -o "option '.*"
#> over TCP
#> 'maxcomprate' is ignored: compression is not throttled.
#> option '-m' is ignored: memory is not limited; use 'maxconn' and systemd's MemoryMax=.
#> Configuration file is valid
#> option '-dM' is ignored
#> option '-dG' is ignored
#> Configuration file is valid
#> option '-dt' is not supported yet.
