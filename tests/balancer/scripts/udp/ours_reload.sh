# No query is lost at a reload, whether the sockets are handed over or not. The old process forwards a late response.
# shellcheck shell=bash
cat >haproxy.cfg <<X
global
  nbthread 2
  stats socket $PWD/sock level admin expose-fd listeners
udp-lb load
  dgram-bind :5001
  proxy-requests 1
  proxy-responses 1
  server a 127.0.0.1:9001
udp-lb slow
  dgram-bind :5002
  proxy-responses 1
  timeout client 1m
  timeout server 1m
  server m 127.0.0.1:9002
X
PYTHONPATH=$0/udp python3 -B - <<'X' 2>&1
import concurrent.futures, os, subprocess
from peers import *
def start(*options):
    ready, told = os.pipe()
    process = subprocess.Popen([os.environ["HAPROXY"], "-db", "-f", "haproxy.cfg", *options], stderr=subprocess.PIPE,
                               pass_fds=[told], env={**os.environ, "BUOY_READY_FD": str(told)})
    os.close(told); os.read(ready, 1)
    return process
def queries():
    clients = [client(5001, "127.0.0.9") for _ in range(16)]
    for i, c in enumerate(clients):
        c.send(b"%d" % i)
    return all(c.recv(9) == b"a%d" % i for i, c in enumerate(clients))
def load():
    while not over:
        assert queries()
echo("a", 9001)
server, old, over = bound("127.0.0.1", 9002), start(), False
loading = concurrent.futures.ThreadPoolExecutor().submit(load)
try:
    for options in ["-x", "sock"], [], ["-x", "sock"]:
        c = client(5002, "127.0.0.9"); c.send(b"late")
        pending = server.recvfrom(9)
        new = start(*options, "-sf", str(old.pid))
        next(line for line in old.stderr if b"stopped" in line)
        answered = queries()
        server.sendto(*pending)
        print(options, answered, c.recv(9).decode(), old.wait(30))
        old = new
finally:
    over = True
print("lost:", loading.exception())
X
#> ['-x', 'sock'] True late 0
#> [] True late 0
#> ['-x', 'sock'] True late 0
#> lost: None
