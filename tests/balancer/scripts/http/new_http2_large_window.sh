# shellcheck shell=bash
# Large bodies pass from HTTP/2 clients and servers with a window of several megabytes.
head -c 20000000 /dev/zero >big
python3 -c '
from http.server import *
class Echo(BaseHTTPRequestHandler):
    def do_PUT(self):
        body = self.rfile.read(int(self.headers["content-length"])) or bytes(20000000)
        self.wfile.write(b"HTTP/1.0 200 OK\r\ncontent-length: %d\r\n\r\n" % len(body) + body)
ThreadingHTTPServer(("127.0.0.1", 9000), Echo).serve_forever()' 2>/dev/null &
up 9000
serve '  tune.h2.initial-window-size 4194304' <<END
listen http2
  bind 127.0.0.1:8002 proto h2
  server s 127.0.0.1:9000
listen http1
  bind 127.0.0.1:8003
  server s 127.0.0.1:8002 proto h2
END
echo "upload: $(get --http2-prior-knowledge -T big 127.0.0.1:8002 | wc -c)"
echo "download: $(get -X PUT -d '' 127.0.0.1:8003 | wc -c)"
#> upload: 20000000
#> download: 20000000
