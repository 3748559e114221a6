# In a soft stop an HTTP/1 connection ends with its next response, which says so, or after a pause of over a second.
# RealTime: a client must pause for less than 1.25 s.
# shellcheck shell=bash disable=SC2154
serve <<'C'
listen web
  bind 127.0.0.1:8002
  stats uri /stats
  server s 127.0.0.1:9000
C
PYTHONPATH="$0" python3 -B - "$p" <<'P'
import os, signal, sys
from time import sleep
from sockets import *
stopped = threading.Event()
def server(c):
    while request := read_until(c):
        if b"/held" in request:
            stopped.wait()
        c.sendall(OK.replace(b"length: 0", b"length: 1"))
        if b"/download" in request:
            stopped.wait()
        c.sendall(b"x")
def ask(c, path):
    c.sendall(b"GET %b HTTP/1.1\r\nhost: h\r\n\r\n" % path)
    return c
def response(c):
    text = read_until(c, b"x")
    return "says close" if b"connection: close" in text else "keeps" if text else "closed"
serve(9000, server)
polling, idle, unused, page = (connect(8002) for _ in range(4))
held, download = ask(connect(8002), b"/held"), ask(connect(8002), b"/download")
read_until(download)
print("before:", response(ask(polling, b"/")), response(ask(idle, b"/")))
os.kill(int(sys.argv[1]), signal.SIGUSR1)
sleep(.3)
stopped.set()
print("held:", response(held), response(held))
download.recv(1)
sleep(.7)
print("once a second:", response(ask(polling, b"/")), response(polling))
print("after a download:", response(ask(download, b"/")), response(download))
print("idle:", response(idle))
print("unused:", response(ask(unused, b"/")))
print("statistics say close:", b"connection: close" in read_until(ask(page, b"/stats")))
P
wait "$p"
#> before: keeps keeps
#> held: says close closed
#> once a second: says close closed
#> after a download: says close closed
#> idle: closed
#> unused: says close
#> statistics say close: True
