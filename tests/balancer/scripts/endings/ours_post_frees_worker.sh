# A server has one worker, which an idle connection of another thread holds. A POST may not use that stale connection,
# so it must close it, or its own would wait.
# shellcheck shell=bash
serve '  nbthread 2' <<'C'
listen lent
  bind 127.0.0.1:8002 thread 1
  bind 127.0.0.1:8003 thread 2
  http-reuse always
  server s 127.0.0.1:9000 pool-purge-delay 1h
C
PYTHONPATH="$0" python3 -B - <<'P'
from time import sleep
from sockets import *
worker = threading.Lock()
def server(c):
    with worker:
        while read_until(c):
            c.sendall(OK)
serve(9000, server)
for port, method in (8002, b"GET"), (8003, b"POST"):
    print(read_until(connect(port, method + b" / HTTP/1.1\r\nhost: h\r\ncontent-length: 0\r\n\r\n")).split()[1].decode())
    sleep(.7)
P
finish
#> 200
#> 200
