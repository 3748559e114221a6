# A term that waits for bytes ends its group: a later false one neither stops the wait nor has its side effect.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
defaults
  mode tcp
  timeout connect 60s
  timeout client 60s
  timeout server 60s
frontend one
  bind 127.0.0.1:8002
  tcp-request inspect-delay 60s
  tcp-request content reject if { path /office } { src 10.0.0.1 }
  use_backend office if { path /office }
frontend indexed
  bind 127.0.0.1:8003
  tcp-request inspect-delay 60s
  tcp-request content reject if { path /office } { src 10.0.0.1 }
  tcp-request content reject if { path /office } { src 10.0.0.2 }
  tcp-request content reject if { path /office } { src 10.0.0.3 }
  tcp-request content reject if { path /office } { src 10.0.0.4 }
  use_backend office if { path /office }
frontend counting
  bind 127.0.0.1:8004
  stick-table type ip size 10 store gpc0
  tcp-request inspect-delay 60s
  tcp-request content reject if { path /other } { src_inc_gpc0 gt 9 }
  default_backend office
backend office
  server s 127.0.0.1:8001
X
for name in one:8002 indexed:8003 counting:8004; do
  exec 3<>"/dev/tcp/127.0.0.1/${name#*:}"
  until_true is 1 counter "${name%:*}" FRONTEND stot
  printf 'GET /office HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n' >&3
  echo "${name%:*}: $(timeout 30 tail -1 <&3)"
done
api show table counting | grep -c gpc0=
#> one: hello
#> indexed: hello
#> counting: hello
#> 0
