# Rules, buffering, compression, caches, retries and checks see an HTTP/2 message as it was sent: no field tells where
# its body ends. "hop" makes an HTTP/2 server of one that responds in chunks with what it got.
# shellcheck shell=bash
cat > server.py <<'P'
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, failed = "HTTP/1.1", False
    def do_GET(self):
        body = b"" if self.headers["transfer-encoding"] else self.rfile.read(int(self.headers["content-length"] or 0))
        while self.headers["transfer-encoding"]:
            size = int(self.rfile.readline(), 16)
            body += self.rfile.read(size + 2)[:size]
            if not size:
                break
        fails = self.path == "/once" and not Handler.failed
        Handler.failed |= fails
        self.wfile.write(b"HTTP/1.1 %d \r\ncache-control: max-age=60\r\ntransfer-encoding: chunked\r\n\r\n"
                         % (503 if fails else 200))
        for part in b"got ", b"[%s]\n" % body:
            self.wfile.write(b"%x\r\n%s\r\n" % (len(part), part))
        self.wfile.write(b"0\r\nx-sum: 6\r\n\r\n")
    do_POST = do_PUT = do_GET
http.server.ThreadingHTTPServer(("127.0.0.1", 9000), Handler).serve_forever()
P
python3 server.py 2>/dev/null &
up 9000
serve <<'C'
cache pages
  total-max-size 1
listen hop
  bind 127.0.0.1:9002 proto h2
  server s 127.0.0.1:9000
frontend in
  bind 127.0.0.1:8002
  use_backend %[path,field(2,/)]
backend names
  http-request set-var(txn.names) req.hdr_names
  http-response set-header x-seen "%[var(txn.names)] %[res.hdr_names] %[res.ver] %[bc_http_major]"
  server s 127.0.0.1:9002 proto h2
backend wait
  http-request wait-for-body time 60s
  http-request set-var(txn.body) req.body
  http-response wait-for-body time 60s
  http-response set-header x-seen "%[var(txn.body)] %[res.body_len]"
  server s 127.0.0.1:9002 proto h2
backend once
  option http-buffer-request
  retry-on 503
  server s 127.0.0.1:9002 proto h2
backend length
  http-request set-header content-length 0
  server s 127.0.0.1:9000
backend gzip
  compression algo gzip
  server s 127.0.0.1:9002 proto h2
backend cache
  http-request cache-use pages
  http-response cache-store pages
  server s 127.0.0.1:9002 proto h2
backend checked
  option httpchk GET /
  http-check expect string "got []"
  server s 127.0.0.1:9002 proto h2 check inter 60s
frontend tcp
  mode tcp
  bind 127.0.0.1:8003
  tcp-request inspect-delay 60s
  tcp-request content switch-mode http if HTTP
  tcp-request content reject
  default_backend gzip
C
h2() { get --http2-prior-knowledge "$@"; }
put() { printf abc | h2 -T - -H Accept: -H User-Agent: -H Expect: "$@"; }
put -w '%header{x-seen}\n' 127.0.0.1:8002/names
put -w '%header{x-seen}\n' 127.0.0.1:8002/wait
put 127.0.0.1:8002/once
put 127.0.0.1:8002/length
for client in get h2; do
  $client --compressed -w '%header{content-encoding}\n' 127.0.0.1:8002/gzip
  for _ in 1 2; do
    $client -i "127.0.0.1:8002/cache/$client" | tr -d '\r' | grep -oE '^(age|got.*|x-sum.*)' | xargs
  done
done
h2 127.0.0.1:8003/
until_true eval 'api show stat | grep -q "^checked,s,.*L7"'
api show stat | grep '^checked,s,' | grep -o 'L7[A-Z]*'
finish
#> got [abc]
#> host cache-control 2.0 2
#> got [abc]
#> abc 10
#> got [abc]
#> got [abc]
#> got []
#> gzip
#> got [] x-sum: 6
#> age got [] x-sum: 6
#> got []
#> gzip
#> got [] x-sum: 6
#> age got [] x-sum: 6
#> got []
#> L7OK
