# Bytes that nobody has read yet count for dontlognull and for use_backend. So does half a request.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
serve <<'X'
defaults
  log stdout format raw local0
  log-format "%f %ts %B"
  option dontlognull
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen queued
  bind 127.0.0.1:8002
  server s 127.0.0.1:8001 maxconn 1
frontend routed
  bind 127.0.0.1:8003
  use_backend web if { req.payload(0,3) -m str GET }
backend web
  server s 127.0.0.1:8001
frontend half
  mode http
  bind 127.0.0.1:8004
frontend dropped
  mode http
  bind 127.0.0.1:8005
  log-format "%f %ts %hr %B"
  capture request header host len 3
  http-request silent-drop
defaults
frontend upgraded
  log stdout format raw local0
  bind 127.0.0.1:8006
  default_backend a
X
exec 3<>/dev/tcp/127.0.0.1/8002; until_true is 1 counter queued s scur
exec 4<>/dev/tcp/127.0.0.1/8002 5<>/dev/tcp/127.0.0.1/8002; until_true is 2 counter queued BACKEND qcur
echo hello >&4
api disable server queued/s
cat <&4; cat <&5; exec 3<&-

# shellcheck disable=SC2154 # serve sets it
kill -STOP "$p"; until_true eval "! ps -Lo state= $p | grep -qv T"
exec 3<>/dev/tcp/127.0.0.1/8003; printf 'GET / HTTP/1.0\r\n\r\n' >&3
exec 4<>/dev/tcp/127.0.0.1/8002; echo hello >&4
kill -CONT "$p"; cat <&4 2>/dev/null; tail -1 <&3; exec 3<&-

for request in '' 'GET / HT'; do printf %s "$request" | socat -t 30 - TCP:127.0.0.1:8004 >/dev/null; done
code 8005 >/dev/null & until_true grep -q ^dropped lines
echo junk | socat -t 30 - TCP:127.0.0.1:8006 >/dev/null
finish; grep -o '^\(queued\|half\) ..\|^dropped.*}\|upgraded/TCP' lines
#> hello
#> queued SC
#> queued SC
#> half CR
#> dropped PR {127}
#> upgraded/TCP
