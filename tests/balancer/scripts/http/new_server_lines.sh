# What 3.x added for the way to a server: TLVs, named pools, hash keys, compressed requests and dropped trailers.
# shellcheck shell=bash
cat >echo.py <<'X'
import gzip, socketserver
class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        headers, body = b"".join(iter(self.rfile.readline, b"\r\n")), b""
        while size := int(self.rfile.readline(), 16): body += self.rfile.read(size + 2)[:-2]
        text = b"%d %r\n" % (len(gzip.decompress(body) if b"gzip" in headers else body), self.rfile.readline())
        self.wfile.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\nlate: 1\r\n\r\n" % (len(text), text))
class Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer): pass
Server("\0echo", Echo).serve_forever()
X
python3 echo.py & until_true grep -q @echo /proc/net/unix; seq 100000 >big
serve <<'X'
frontend seen
  bind :8003,:8004
  bind :8005 accept-proxy
  http-request return content-type text/plain lf-string "%[fc_pp_tlv(0xE0)]\n" if { path /tlv }
  http-request return content-type text/plain lf-string "%[src_port]\n" if { path /pool }
  http-request return content-type text/plain lf-string "%[dst_port]\n"
frontend f
  bind :8002
  option http-drop-response-trailers
  use_backend %[path,word(1,/)]
backend tlv
  http-request set-var(txn.q) query
  server s 127.0.0.1:8005 send-proxy-v2 set-proxy-v2-tlv-fmt(0xE0) %[var(txn.q)]
backend pool
  http-reuse always
  server s 127.0.0.1:8003 pool-conn-name query pool-low-conn 9
backend ab
  balance hash query
  hash-type consistent
  default-server hash-key addr-port
  server a 127.0.0.1:8003
  server b 127.0.0.1:8004
backend ba
  balance hash query
  hash-type consistent
  default-server hash-key addr-port
  server b 127.0.0.1:8004
  server a 127.0.0.1:8003
backend none
  balance hash query
  hash-type map-based none
  server a 127.0.0.1:8003
  server b 127.0.0.1:8004
backend echo
  compression direction request
  compression algo-req gzip
  compression type-req application/
  option http-drop-request-trailers
  server s abnsz@echo
X
get '127.0.0.1:8002/tlv?{one,two}' | xargs
echo "$(get '127.0.0.1:8002/pool?{a,b,a,b}' | sort -u | wc -l) connections"
get '127.0.0.1:8002/ab?[1-40]' >ab; get '127.0.0.1:8002/ba?[1-40]' | cmp - ab && sort -u ab | xargs
get '127.0.0.1:8002/none?{10,11,30}' | xargs
get 127.0.0.1:8002/echo --data-binary @big
get 127.0.0.1:8002/echo --data-binary @big --http2-prior-knowledge
printf 'POST /echo HTTP/1.1\r\nhost: a\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\nlate: 1\r\n\r\n' |
  socat -t 30 - TCP:127.0.0.1:8002,shut-none | grep -E "late|b'"
#> one two
#> 2 connections
#> 8003 8004
#> 8003 8004 8003
#> 588895 b'\r\n'
#> 588895 b'\r\n'
#> 1 b'\r\n'
