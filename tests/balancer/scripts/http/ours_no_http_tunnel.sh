# A server that switches to whatever the path names gets no tunnel for HTTP, whatever the client has offered.
# shellcheck shell=bash
serve <<'C'
listen l
  bind 127.0.0.1:8002
  server s 127.0.0.1:9000
C
PYTHONPATH="$0" python3 -B - <<'P'
from sockets import *
serve(9000, lambda c: c.sendall(
    b"HTTP/1.1 101 \r\nconnection: upgrade\r\nupgrade: %s\r\n\r\n" % read_until(c).split()[1][1:]))
for protocol in "h2c", "h2c-14", "HTTP/2.0", "TLS/1.2", "", "tcp":
    print(f"'{protocol}'", *(status(connect(
        8002, f"GET /{protocol} HTTP/1.1\r\nhost: h\r\nconnection: upgrade\r\nupgrade: {offer}\r\n\r\n".encode()))
        for offer in (protocol, "tcp")))
P
finish
#> 'h2c' 502 502
#> 'h2c-14' 502 502
#> 'HTTP/2.0' 502 502
#> 'TLS/1.2' 502 502
#> '' 502 502
#> 'tcp' 101 101
