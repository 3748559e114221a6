# Runtime commands that set a number, with a usual value and with 0: none succeeds and does nothing.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
certificate
serve 'maxconn 100' <<'X'
listen w
  bind 127.0.0.1:8002 ssl crt site.pem
  option socket-stats
  stick-table type integer size 9 store gpc0
  http-request return status 200
  server s 127.0.0.1:8001 maxconn 3 check inter 1h agent-check agent-port 8001 agent-inter 1h
X
info() { api show info | sed -n "s/^$1: //p"; }
column() { api show stat | grep "^w,$1," | cut -d, -f"$2"; }
state() { api show servers state w | tail -1 | cut -d' ' -f"$1"; }
entry() { api show table w | grep -o 'gpc0=[0-9]*'; }
both() { # both COMMAND READER…
  echo "$1:$(for n in 7 0; do api "$1 $n" >/dev/null; printf ' [%s]' "$("${@:2}")"; done)"
}
both 'set maxconn global' info Maxconn
both 'set maxconn server w/s' column s 7
both 'set rate-limit connections global' info ConnRateLimit
both 'set rate-limit sessions global' info SessRateLimit
both 'set rate-limit ssl-sessions global' info SslRateLimit
both 'set weight w/s' column s 19
both 'set server w/s weight' column s 19
both 'set server w/s check-port' state 22
both 'set server w/s agent-port' state 25
both 'set server w/s addr 127.0.0.1 port' state 19
both 'set table w key 1 data.gpc0' entry
both 'set maxconn frontend w' column FRONTEND 7,18
api set timeout cli 0
api set rate-limit http-compression global 7
api set rate-limit http-compression global 0

get -k -w '%{http_code}\n' https://127.0.0.1:8002 >held & client=$!
is_waiting() { ss -Hltn sport 8002 | grep -q 'LISTEN *1 '; }
until_true is_waiting
up 8001
echo "during the pause: $(column FRONTEND 8) accepted"
api set maxconn frontend w 7; wait "$client"
echo "after it: $(cat held)"

# Three clients at one a second span more than a whole second.
api set rate-limit ssl-sessions global 1
began=$(date +%s%3N)
for _ in 1 2 3; do get -k https://127.0.0.1:8002; done
echo "TLS clients are slowed: $(($(date +%s%3N) - began >= 900))"
#> set maxconn global: [7] [100]
#> set maxconn server w/s: [7] []
#> set rate-limit connections global: [7] [0]
#> set rate-limit sessions global: [7] [0]
#> set rate-limit ssl-sessions global: [7] [0]
#> set weight w/s: [7] [0]
#> set server w/s weight: [7] [0]
#> set server w/s check-port: [7] [0]
#> set server w/s agent-port: [7] [0]
#> set server w/s addr 127.0.0.1 port: [7] [0]
#> set table w key 1 data.gpc0: [gpc0=7] [gpc0=0]
#> set maxconn frontend w: [7,OPEN] [0,OPEN]
#> Invalid timeout value.
#buoy> 'set rate-limit http-compression' is not supported: only 0 (no limit) applies.
#> during the pause: 0 accepted
#> after it: 200
#> TLS clients are slowed: 1
