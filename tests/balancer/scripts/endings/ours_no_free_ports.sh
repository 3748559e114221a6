# When all local ports towards a server are in use, the log says so, and the server is not blamed.
# shellcheck shell=bash
serve <<'C'
listen web
  bind 127.0.0.1:8002
  log stdout format raw local0
  log-format "%ST %ts"
  retries 0
  server s 127.0.0.1:9000 check inter 30s fall 1 observe layer4 error-limit 1 on-error mark-down
listen checked
  server s 127.0.0.1:9000 check inter 50ms fall 1
C
PYTHONPATH="$0" python3 -B - <<'P'
import subprocess
from time import sleep
from sockets import *
def state():
    rows = subprocess.getoutput("echo show stat | socat -t 30 - ./sock").splitlines()
    return [row.split(",")[17] for row in rows if ",s," in row]
serve(9000, lambda c: c.recv(1))
subprocess.getoutput("echo set server web/s health up | socat -t 30 - ./sock")
while state() != ["UP", "UP"]:
    sleep(.05)
with open("/proc/sys/net/ipv4/ip_local_port_range", "w") as ports:
    ports.write("40000 40003")
held = []
while len(held) < 4:
    with contextlib.suppress(OSError):
        held.append(connect(9000))
print(read_until(connect(8002, b"GET / HTTP/1.1\r\nhost: h\r\n\r\n")).split()[1].decode())
while "backend checked: no free ports" not in open("log").read():
    sleep(.05)
print(*state())
P
finish
grep -x '503 ..\|Connect() .*' lines | sorted
#> 503
#> UP UP
#> 503 RC
#> Connect() failed for backend web: no free ports.
