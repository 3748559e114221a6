# What rules and servers could read in two ways is refused or removed. No offer of HTTP/2 reaches a server.
# shellcheck shell=bash
serve <<'C'
listen plain
  bind 127.0.0.1:8002
  server s 127.0.0.1:9000
listen ruled
  bind 127.0.0.1:8003
  option http-buffer-request
  option accept-unsafe-violations-in-http-request
  http-request deny if { path / }
  server s 127.0.0.1:9000
C
PYTHONPATH="$0" python3 -B - <<'P'
from sockets import *
seen = []
def server(c):
    seen.append(read_until(c))
    c.sendall(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"); read_until(c, b"never")
serve(9000, server)
def ask(line="POST /p", host="h", more="", body=""):
    text = f"{line} HTTP/1.1\r\nhost: {host}\r\n{more}\r\n{body}".encode()
    return "/".join(sorted({status(connect(port, text)) for port in (8002, 8003)}))
print("hosts", *(ask(host=h) for h in ["h/x", "h?x", "u@h", "g,h", "g h", "h\\x", "[::1", "[::1]x", "[::1]:8", "a_b:8"]))
print("targets", *(ask(t) for t in ["GET *", "GET h/p", "OPTIONS */p", "GET 1://h/p", "OPTIONS *", "GET http://h"]))
print("chunks", *(ask(more="transfer-encoding: chunked\r\n", body=b + "0\r\n\r\n")
                  for b in ["1\nx\r\n", "1\r\nx\n", "1;e\nx\r\n", "1" * 14 + "\r\n", "1;e\r\nx\r\n"]))
offer = "connection: upgrade\r\nupgrade: "
print("unusual", ask("M-SEARCH *"), ask("GET /p", more=offer + "websocket\r\n"))
for more in [offer + "h2c", offer + "H2", offer + "h2c, SPDY/3.1", "upgrade: x", "content-length: 00", "bad name: 1"]:
    seen.clear()
    print(ask(more=more + "\r\n"), *{b"|".join(s.split(b"\r\n")[1:-2]).decode() for s in seen})
P
finish
#> hosts 400 400 400 400 400 400 400 400 200 200
#> targets 400 400 400 400 200 200/403
#> chunks 400 400 400 400 200
#> unusual 200 200/400
#> 200 host: h
#> 200 host: h
#> 200 host: h|connection: upgrade|upgrade: SPDY/3.1
#> 200 host: h
#> 200 host: h|content-length: 0
#> 200/400 host: h
