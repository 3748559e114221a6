# A check keeps its PROXY header when the runtime API gives it a port.
# shellcheck shell=bash
serve <<'C'
frontend out
  bind 127.0.0.1:9000 accept-proxy
  http-request return status 200
backend b
  timeout check 5s
  option httpchk
  server s 127.0.0.1:9000 send-proxy check inter 500 disabled
C
api set server b/s check-port 9000 >/dev/null; api enable server b/s
checked() { api show stat | grep ^b,s, | cut -d, -f37 | grep -oE 'L[467][A-Z]+|SOCKERR'; }
until_true checked
#> L7OK
