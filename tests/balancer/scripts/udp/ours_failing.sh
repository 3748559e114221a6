# udp-lb passes over servers that refuse datagrams or respond to none, also without checks.
# shellcheck shell=bash
serve '  nbthread 1' <<'X'
udp-lb refusing
  dgram-bind :5001
  proxy-requests 1
  proxy-responses 1
  balance first
  server x 127.0.0.1:9008
  server y 127.0.0.1:9009
  server a 127.0.0.1:9001
  server b 127.0.0.1:9002 backup
udp-lb silent
  dgram-bind :5002
  proxy-requests 1
  proxy-responses 1
  timeout server 20ms
  server s 127.0.0.1:9003
  server b 127.0.0.1:9004 backup
udp-lb alone
  dgram-bind :5003
  proxy-responses 1
  server late 127.0.0.1:9005
udp-lb syslog
  dgram-bind :5004
  proxy-requests 1
  proxy-responses 0
  server x 127.0.0.1:9009
  server y 127.0.0.1:9006
udp-lb unrouted
  dgram-bind :5005
  proxy-responses 1
  balance first
  server x 198.51.100.1:9001
  server y [2001:db8::1]:9001
  server a 127.0.0.1:9001
udp-lb withdrawn
  dgram-bind :5006
  balance first
  server x 192.0.2.1:9007
  server a 127.0.0.1:9001
X
ip address add 192.0.2.1/32 dev lo
PYTHONPATH=$0/udp python3 -B - <<'X' 2>&1
import os
from peers import *
echo("a", 9001); echo("b", 9002)
c = client(5001)
for server in "xy":
    c.send(b"lost")
    reaches(f"refusing/{server}", "econ", "1")
print("refusing:", ask(c))
api("disable server refusing/a")
print("backup:", ask(c))
api("set server refusing/x addr 127.0.0.1 port 9001")
print("new address:", ask(c))

silent, backup, c = bound("127.0.0.1", 9003), bound("127.0.0.1", 9004), client(5002)
for count in "123":
    c.send(count.encode())
    reaches("silent/s", "eresp", count)
c.send(b"4")
print("silent:", *(s.recv(9).decode() for s in (silent, silent, silent, backup)))

c = client(5003)
c.send(b"lost")
reaches("alone/late", "econ", "1")
echo("late", 9005)
print("alone:", ask(c))

y, c = bound("127.0.0.1", 9006), client(5004)
c.send(b"lost")
reaches("syslog/x", "econ", "1")
for i in range(4):
    c.send(b"%d" % i)
print("syslog:", *(y.recv(9).decode() for _ in range(4)))

print("no route:", ask(client(5005)), stat("unrouted/x", "econ scur"), stat("unrouted/y", "econ scur"))

echo("x", 9007, "192.0.2.1")
c = client(5006)
first = ask(c)
os.system("ip address del 192.0.2.1/32 dev lo")
c.send(b"lost")
reaches("withdrawn/x", "econ", "1")
print("route is gone:", first, ask(c))
X
finish
#> refusing: a
#> backup: b
#> new address: a
#> silent: 1 2 3 4
#> alone: late
#> syslog: 0 1 2 3
#> no route: a 1 0 1 0
#> route is gone: x a
