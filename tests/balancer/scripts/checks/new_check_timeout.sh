# A timeout check that is shorter than inter holds.
# RealTime: it compares a delay with a timeout
# shellcheck shell=bash
socat -t 5 TCP-LISTEN:9000,fork SYSTEM:'sleep 2; echo +PONG' &
until_true eval 'ss -Hltn | grep -q :9000'
serve <<'C'
backend b
  timeout check 500
  option tcp-check
  tcp-check send PING
  tcp-check expect string +PONG
  server s 127.0.0.1:9000 check inter 5s
C
results() { api show stat | grep ,s, | cut -d, -f1,37 | tr -d "* "; }
checked() { ! results | grep -qE ",(INI)?$"; }
until_true checked; results
#> b,L7TOUT
