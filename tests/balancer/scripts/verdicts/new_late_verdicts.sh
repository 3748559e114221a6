# Neither a cache hit, dispatch nor a sloppy number lets a request past its verdict.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
cache c
  total-max-size 1
listen w
  bind 127.0.0.1:8002
  cookie S insert
  timeout client 1h
  timeout server 1h
  http-request deny if { urlp_val(a) lt 1 }
  http-request deny if { req.hdr(x) -m found } !{ req.hdr_ip(x) 10.0.0.0/8 }
  http-request cache-use c
  http-request use-service prometheus-exporter if { req.hdr(metrics) -m found }
  http-response set-header cache-control max-age=60
  http-response cache-store c
  server s 127.0.0.1:8001 cookie s
listen balanced
  bind 127.0.0.1:8003
  balance roundrobin
  dispatch 127.0.0.1:8001
  server s 127.0.0.1:8001 disabled
X
for path in '8002/?a=1' '8002/?a=+1' 8003; do code "$path"; echo; done | xargs
for value in 10.0.0.1{:80,:80:1,:}; do code 8002 -b S=s -H "x: $value"; echo; done | xargs
text 8002 -H 'metrics: 1' -i | grep -oiE '^(set-cookie|haproxy_process_nbproc)'
# A client that closes while its response waits for a window leaves nothing behind.
python3 - <<'X'
import socket
client = socket.create_connection(("127.0.0.1", 8002))
no_window = bytes.fromhex("000006 04 00 00000000 0004 00000000")
get = bytes.fromhex("000006 01 05 00000001 828684 010161")
client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + no_window + get)
client.settimeout(0.5)
try:
    while client.recv(9999):
        pass
except TimeoutError:
    client.close()
X
until_true is 0 counter w FRONTEND scur
#> 200 403 503
#> 200 403 403
#> haproxy_process_nbproc
