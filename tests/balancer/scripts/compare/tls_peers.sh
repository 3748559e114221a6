# Buoy and HAProxy 3.2 are peers over TLS with client certificates. Each connects once, and teaches the other.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; signed node /CN=node ca
node() { # node PROGRAM NAME PORT OTHER: a peer that listens on PORT, and counts the requests to PORT + 100
  cat >"$2.cfg" <<C
global
  localpeer $2
defaults
  mode http
  timeout connect 60s
  timeout client 60s
  timeout server 60s
peers p
  bind 127.0.0.1:$3 ssl crt node.pem ca-file ca.pem verify required
  default-server ssl crt node.pem ca-file ca.pem verifyhost node
  server $2
  server $4
frontend f
  bind 127.0.0.1:$(($3 + 100))
  stick-table type string size 1k peers p store http_req_cnt
  http-request return status 200 content-type text/plain lf-string "%[path,table_http_req_cnt]\n" if { method PUT }
  http-request track-sc0 path
  http-request return status 200
C
  "$1" -db -f "$2.cfg" >>log 2>&1 &
  up $(($3 + 100))
}
counted() { [ "$(get -X PUT "127.0.0.1:$1")" = 1 ]; }
pair() { # pair LISTENER CONNECTOR: the listener has a wrong port for the other, so only one direction connects
  node "$1" A 9001 'B 127.0.0.1:9'; a=$!
  get 127.0.0.1:9101/before
  node "$2" B 9002 'A 127.0.0.1:9001'; b=$!
  until_true counted 9102/before
  get 127.0.0.1:9101/a; until_true counted 9102/a; get 127.0.0.1:9102/b; until_true counted 9101/b
  kill $a $b; wait $a $b
}
pair "$HAPROXY" "$0/../../tools/newest.sh"; echo "HAProxy connects"
pair "$0/../../tools/newest.sh" "$HAPROXY"; echo "Buoy connects"
#> HAProxy connects
#> Buoy connects
