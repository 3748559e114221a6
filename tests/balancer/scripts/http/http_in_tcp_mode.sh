# Rules of proxies in TCP mode see the HTTP request that waits, and the server gets its bytes unchanged.
# shellcheck shell=bash
serve <<'C'
defaults
  mode tcp
  timeout client 60s
  timeout server 60s
  timeout connect 60s
frontend f
  bind 127.0.0.1:8002
  stick-table type string size 9 expire 10m store conn_cnt
  tcp-request inspect-delay 10m
  tcp-request content reject if { path_beg /admin }
  tcp-request content reject if { method DELETE } || { req.cook(role) guest } || { url_param(debug) -m found }
  tcp-request content track-sc0 path
  use_backend shop if { hdr(host) -i shop.test }
  default_backend echo
backend shop
  tcp-request inspect-delay 10m
  tcp-request content reject if { req.hdr(x-bad) -m found }
  server s 127.0.0.1:8001
backend echo
  server s 127.0.0.1:9000
C
socat TCP-LISTEN:9000,fork,reuseaddr PIPE &
until_true eval 'ss -Hltn | grep -q :9000'
get 127.0.0.1:8002/admin/users; get -X DELETE 127.0.0.1:8002/
get -b role=guest 127.0.0.1:8002/; get '127.0.0.1:8002/?debug=1'
get -H 'Host: Shop.test' 127.0.0.1:8002/cart; get -H 'Host: shop.test' -H 'X-Bad: 1' 127.0.0.1:8002/cart
python3 - <<'P'
import socket, time

for first, rest in [(b"GET /adm", b"in HTTP/1.1\r\n\r\n"), (b"GET /a HTTP/1.1\r\nX-Mixed", b"-Case: 1\r\n\r\n"),
                    (b"\x16\x03\x01 no HTTP\r\n", b"")]:
    with socket.create_connection(("127.0.0.1", 8002), 30) as client:
        client.sendall(first)
        time.sleep(0.05)  # mostly two reads; one must give the same
        client.sendall(rest)
        try:
            print(client.makefile("rb").read(len(first + rest)))
        except ConnectionResetError:
            print(b"")
P
api 'show table f' | grep -o 'key=[^ ]*' | sorted
finish
#> no answer
#> no answer
#> no answer
#> no answer
#> hello
#> no answer
#> b''
#> b'GET /a HTTP/1.1\r\nX-Mixed-Case: 1\r\n\r\n'
#> b'\x16\x03\x01 no HTTP\r\n'
#> key=/a
#> key=/cart
