# stats-file, the columns and metrics of 3.2, glitches, log backends and preserve-env.
# shellcheck shell=bash
# shellcheck disable=SC2016 # expanded by the program that reads it
printf '#fe guid,stot,unknown,\nfront,100,1,\ngone,1,1,\n#be guid,econ,\nserver,7,\n' >counters
printf '#!/bin/sh\necho "$WORD $HAPROXY_SERVER_NAME" >%s/checked\n' "$PWD" >check; chmod +x check
socat -u UDP-RECV:9001 - >udp & socat -u UDP-RECV:9002 - >other & socat -u TCP-LISTEN:9003 - >tcp &
until_true eval '[ "$(ss -Hltun | wc -l)" = 3 ]'
WORD=kept serve 'stats-file counters\ntune.h2.fe.glitches-threshold 3\ninsecure-fork-wanted\nexternal-check preserve-env' <<X
backend logs
  mode log
  balance log-hash 'field(1,-)'
  hash-type map-based none
  server udp udp@127.0.0.1:9001
  server other udp@127.0.0.1:9002
backend stream
  mode log
  balance sticky
  server tcp 127.0.0.1:9003
log-forward relay
  dgram-bind 127.0.0.1:9004
  option host append
  log backend@stream format rfc5424 local0
listen l
  bind :8002
  guid front
  log backend@logs format raw local0
  log-format "%[var(txn.q)] %[str()] end"
  http-request set-var(txn.q) query
  option external-check
  external-check command $PWD/check
  server s 127.0.0.1:8001 guid server check inter 1h
frontend h2
  bind :8003
  stick-table type ip size 9 store glitch_cnt,gpc(2)
  tcp-request connection track-sc0 src
  http-request use-service prometheus-exporter if { path /metrics }
X
column() { awk -F, -v row="$1" -v name="$2" '/^#/ { for (i = 1; i <= NF; i++) at[$i] = i } $0 ~ row { print name, $at[name]; exit }'; }
get '127.0.0.1:8002/?{0-a,1-b}' >/dev/null; until_true test -s other
api disable server logs/other; get '127.0.0.1:8002/?1-c' --http2-prior-knowledge >/dev/null; until_true grep -q 1-c udp
grep end udp other
echo '<13>1 2020-01-01T00:00:00Z host app - - - text' >/dev/udp/127.0.0.1/9004; until_true test -s tcp; cat tcp
api show stat | column ^l,FRONTEND stot; api show stat | column ^l,FRONTEND h2req; api dump stats-file | column ^server econ
get 127.0.0.1:8003/metrics | grep -E '^haproxy_server_(backup|http_requests_total).proxy="l"'
until_true test -s checked; cat checked

# Requests without a path, until the connection is closed.
python3 - <<'X'
import socket
s = socket.create_connection(("127.0.0.1", 8003), 30)
s.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0" + b"".join(b"\0\0\2\1\5\0\0\0%c\x82\x86" % i for i in (1, 3, 5)))
print("GOAWAY" if b"\0\0\x08\7\0" in s.makefile("rb").read() else "closed")
X
api 'set table h2 key 127.0.0.1 data.gpc[1] 3'; api show table h2 | grep -o 'gpc0.*glitch_cnt=[0-9]*'
#> udp:0-a - end
#> udp:1-c - end
#> other:1-b - end
#> <13>1 2020-01-01T00:00:00Z host,127.0.0.1 app - - - text
#> stot 102
#> h2req 1
#> econ 7
#> haproxy_server_backup{proxy="l",server="s"} 0
#> haproxy_server_http_requests_total{proxy="l",server="s"} 3
#> kept s
#> GOAWAY
#> gpc0=0 gpc1=3 glitch_cnt=3
