# An HTTP/2 connection on which a request has timed out in silence gets no new stream.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
serve <<'X'
listen w
  bind 127.0.0.1:8002
  http-reuse always
  http-request set-timeout server 1100ms if { path /lost }
  server s 127.0.0.1:9000 proto h2 pool-purge-delay 1h
X
socat TCP-LISTEN:9000,bind=127.0.0.1,fork TCP:127.0.0.1:8001 & relay=$!
listens 9000
text 8002; text 8002
kill -STOP "$(pgrep -P $relay)"
code 8002/lost; echo
text 8002; text 8002; counter w s connect
#> hello
#> hello
#> 504
#> hello
#> hello
#> 2
