# RealTime: the pauses of a slow reader are shorter than its time-out.
# A peer that reads slowly from a large send queue is not idle. One that stops reading is.
# shellcheck shell=bash
ip link set lo mtu 1500
echo 4096 4194304 4194304 >/proc/sys/net/ipv4/tcp_wmem
echo 4096 32768 32768 >/proc/sys/net/ipv4/tcp_rmem
serve <<'C'
defaults
  timeout client 2s
  timeout server 2s
  timeout connect 9s
listen http
  mode http
  bind 127.0.0.1:8002
  server s 127.0.0.1:9000
listen tcp
  bind 127.0.0.1:8003
  server s 127.0.0.1:9000
C
PYTHONPATH="$0" python3 -B - <<'P'
from time import sleep
from sockets import *
SIZE = 9_000_000
BODY = b"content-length: %d\r\n\r\n" % SIZE + b"~" * SIZE
def take(c, pauses):
    count = 0
    with contextlib.suppress(OSError):
        while count < SIZE and (part := c.recv(8192)):
            count += part.count(b"~")
            sleep(pauses.pop() if pauses else 0)
    return "whole" if count >= SIZE else "cut"
def server(c):
    if read_until(c).startswith(b"GET"):
        c.sendall(b"HTTP/1.1 200 OK\r\n" + BODY)
    elif take(c, [.1] * 50) == "whole":
        c.sendall(OK)
serve(9000, server)
GET = b"GET / HTTP/1.1\r\nhost: h\r\n\r\n"
for pauses in [.1] * 50, [5]:
    print(*in_parallel(lambda way: take(connect(*way), list(pauses)),
                       [(8002, GET), (8003, GET), (8002, http2_request(b"/"))]))
print(*in_parallel(lambda port: status(connect(port, b"PUT / HTTP/1.1\r\nhost: h\r\n" + BODY)), [8002, 8003]))
P
finish
#> whole whole whole
#> cut cut cut
#> 200 200
