# A server responds to the headers and reads the body later. It must then read an orderly end, since many servers drop
# what they have buffered at a reset.
# shellcheck shell=bash
serve <<'C'
listen web
  bind 127.0.0.1:8002
  server s 127.0.0.1:9000 pool-max-conn 0
C
PYTHONPATH="$0" python3 -B - <<'P'
import queue
from time import sleep
from sockets import *
seen = queue.Queue()
def server(c):
    says_close = b"/close" in read_until(c)
    c.sendall(OK.replace(b"OK", b"OK\r\nconnection: close") if says_close else OK)
    sleep(.3)
    try:
        seen.put(len(c.makefile("rb").read()))
    except OSError as error:
        seen.put(error)
serve(9000, server)
for path in b"/", b"/close":
    client = connect(8002, b"POST %b HTTP/1.1\r\nhost: h\r\ncontent-length: 500\r\n\r\n" % path + bytes(500))
    print(status(client), seen.get(timeout=40))
P
finish
#> 200 500
#> 200 500
