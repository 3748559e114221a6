# RealTime: the pauses lie between two time-outs.
# "timeout server" starts when the request ends. "timeout client" is about silence, also within the headers.
# shellcheck shell=bash
serve <<'C'
listen one
  bind 127.0.0.1:8002
  timeout client 3s
  timeout server 1s
  server s 127.0.0.1:9001
listen two
  bind 127.0.0.1:8003
  timeout server 1s
  server s 127.0.0.1:9002 proto h2
C
PYTHONPATH="$0" python3 -B - <<'P'
from time import sleep
from sockets import *
serve(9001, lambda c: (read_until(c, b"!"), c.sendall(OK)))
def watch(c):
    read_until(c, PREFACE); c.sendall(frame(SETTINGS, 0, 0) + frame(SETTINGS, ACK, 0))
    for kind, flags, _ in frames(c):
        if kind == HEADERS:
            c.sendall(frame(HEADERS, END_HEADERS, 1, b"\x88"))
        elif kind == DATA and flags & END_STREAM:
            sleep(.6); c.sendall(frame(DATA, END_STREAM, 1, b"event"))
serve(9002, watch)
def slowly(*parts):
    c = connect(8002, parts[0])
    for part in parts[1:]:
        sleep(2); c.sendall(part)
    return status(c)
def stream():
    c = connect(8003, http2_request(b"/", end=False)); sleep(2.7); c.sendall(frame(DATA, END_STREAM))
    return next(payload for kind, _, payload in frames(c) if kind in (DATA, RST_STREAM))
line, fields = b"PUT / HTTP/1.1\r\n", b"host: h\r\ncontent-length: 1\r\n\r\n"
cases = {"paused upload": lambda: slowly(line + fields, b"!"), "silent server": lambda: slowly(line + fields, b"?"),
         "silent client": lambda: slowly(line + fields)[0] + "xx", "quiet stream": stream,
         "slow headers": lambda: slowly(line, b"a: b\r\n", fields + b"!")}
for name, result in zip(cases, in_parallel(lambda case: case(), cases.values())):
    print(name, result)
P
finish
#> paused upload 200
#> silent server 504
#> silent client 4xx
#> quiet stream b'event'
#> slow headers 200
