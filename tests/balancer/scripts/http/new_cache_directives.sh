# shellcheck shell=bash
# A write with credentials removes the stored response. "Pragma: no-cache" and a client's freshness limits hold.
python3 -c '
from http.server import *
import uuid
class Unique(BaseHTTPRequestHandler):
    def do_GET(self):
        more = {"/pragma": "pragma: no-cache", "/aged": "age: 30"}.get(self.path, "x: y")
        self.wfile.write(f"HTTP/1.1 200 OK\r\ncache-control: max-age=60\r\n{more}\r\nconnection: close\r\n"
                         f"content-length: 36\r\n\r\n{uuid.uuid4()}".encode())
    do_PUT = do_DELETE = do_GET
HTTPServer(("127.0.0.1", 9000), Unique).serve_forever()' &
up 9000
serve <<END
cache c
  total-max-size 4
listen b
  bind 127.0.0.1:8002
  http-request cache-use c
  http-response cache-store c
  server s 127.0.0.1:9000
END
ask() { get "${@:2}" "127.0.0.1:8002/$1"; }
again() { if [ "$first" = "$(ask "$@")" ]; then echo "$*: stored"; else echo "$*: new"; fi; }
first=$(ask plain); again plain
for method in PUT DELETE; do
  first=$(ask $method); ask $method -X $method -H 'Authorization: Bearer x' >/dev/null; again $method
done
first=$(ask pragma); again pragma
first=$(ask aged); again aged -H 'Cache-Control: max-age=5'
first=$(ask fresh); again fresh -H 'Cache-Control: min-fresh=600'
#> plain: stored
#> PUT: new
#> DELETE: new
#> pragma: new
#> aged -H Cache-Control: max-age=5: new
#> fresh -H Cache-Control: min-fresh=600: new
