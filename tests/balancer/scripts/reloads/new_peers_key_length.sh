# A reload that changes the key length of one table keeps the other tables.
# RealTime: HAProxy ends its first resync after 10 s
# RealTime: HAProxy ends its first resync after 10 s
# shellcheck shell=bash source=/dev/null
tables() {
  printf 'peers p\n  peer a 127.0.0.1:7001\n'
  printf '  table %s size 10 expire 1h store gpc0\n' 'a type string' "b type binary len $1" 'c type string'
  printf 'frontend f\n  bind 127.0.0.1:8002\n  http-request track-sc0 path table p/a\n'
  printf '  http-request %s\n' 'track-sc1 path table p/b' 'track-sc2 path table p/c' return
}
serve '  localpeer a' < <(tables 8); get 127.0.0.1:8002/x; sleep 11
sed -i 's/len 8/len 20/' haproxy.cfg
"$HAPROXY" -db -f haproxy.cfg -sf "${p:?}" 2>>log & wait "$p"
api show table | sorted
#> # table: p/a, type: string, size:10, used:1
#> # table: p/b, type: binary, size:10, used:0
#> # table: p/c, type: string, size:10, used:1
