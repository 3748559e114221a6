# Peers, the servers of a ring and log-forward over TLS, with certificates verified on both sides.
# RealTime: peers drop a session after 5 s of silence.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; signed node /CN=node ca; certificate stranger ec /CN=node
node() { # node NAME PORT OTHER: a peer that listens on PORT, and counts the requests to PORT + 100
  cat >"$1.cfg" <<C
global
  localpeer $1
defaults
  mode http
  timeout connect 60s
  timeout client 60s
  timeout server 60s
peers p
  bind 127.0.0.1:$2 ssl crt node.pem ca-file ca.pem verify required
  default-server ssl crt node.pem ca-file ca.pem verifyhost node
  server $1
  server $3
frontend f
  bind 127.0.0.1:$(($2 + 100))
  stick-table type string size 1k peers p store http_req_cnt
  http-request return status 200 content-type text/plain lf-string "%[path,table_http_req_cnt]\n" if { method PUT }
  http-request track-sc0 path
  http-request return status 200
C
  "$HAPROXY" -db -f "$1.cfg" >>log 2>&1 &
  up $(($2 + 100))
}
node A 9001 'B 127.0.0.1:9002'; node B 9002 'A 127.0.0.1:9001'
counted() { [ "$(get -X PUT "127.0.0.1:$1")" = 1 ]; }
get 127.0.0.1:9101/a; until_true counted 9102/a; get 127.0.0.1:9102/b; until_true counted 9101/b; echo "both know"
greet() { printf 'HAProxyS 2.1\nA\nC 1 1\n' | socat -t 30 - "$1" 2>/dev/null | grep -aEx '[0-9]{3}' || echo refused; }
greet OPENSSL:127.0.0.1:9001,verify=0,cert=node.pem
greet OPENSSL:127.0.0.1:9001,verify=0,cert=stranger.pem
greet TCP:127.0.0.1:9001

collector() { socat -u "OPENSSL-LISTEN:$1,fork,cert=$2.pem,cafile=ca.pem" - >"$2.got" 2>"$2.errors" & }
collector 6514 node; collector 6515 stranger
serve <<'C'
ring out
  format raw
  timeout connect 60s
  timeout server 60s
  server good 127.0.0.1:6514 ssl ca-file ca.pem crt node.pem sni str(node) log-proto octet-count
  server forged 127.0.0.1:6515 ssl ca-file ca.pem crt node.pem
log-forward in
  bind 127.0.0.1:6516 ssl crt node.pem ca-file ca.pem verify required
  log stdout format raw local0
frontend logs
  bind 127.0.0.1:8002
  log ring@out local0
  log-format "got %HU"
  http-request return status 200
C
get 127.0.0.1:8002/one; until_true grep -q one node.got; until_true test -s stranger.errors
echo "$(cat node.got), $(wc -c <stranger.got) bytes to the forged one"
tell() { echo "<134>Jan  1 00:00:00 host app: from $1" | socat - "OPENSSL:127.0.0.1:6516,verify=0,cert=$1.pem"; }
tell stranger 2>/dev/null; tell node; until_true grep -q node lines; grep -o 'from.*' lines
#> both know
#> 504
#> refused
#> refused
#> 8 got /one, 0 bytes to the forged one
#> from node
