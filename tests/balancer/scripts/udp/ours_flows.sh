# Flows of udp-lb: their servers, addresses, ends, bound, counters and log lines.
# shellcheck shell=bash
export BUOY_FLOATING_IPS=192.0.2.20
serve '  nbthread 2' <<'X'
udp-lb each
  dgram-bind :5001,192.0.2.20:5011
  dgram-bind :::5021 v4v6
  proxy-requests 1
  proxy-responses 1
  server a 127.0.0.1:9001
  server b udp6@[::1]:9002
udp-lb long
  dgram-bind :5002
  maxconn 2
  timeout client 1m
  timeout server 10ms
  server a 127.0.0.1:9001
  server b [::1]:9002
udp-lb manual
  dgram-bind :5003
  proxy-responses 1
  source 127.0.0.7
  log stdout format raw local0
  log-format "%ci %fi:%fp %b/%s %si:%sp %U %B %ts"
  server m 127.0.0.1:9003
udp-lb silent
  dgram-bind :5004
  proxy-requests 1
  proxy-responses 1
  timeout server 20ms
  server s 127.0.0.1:9004 check port 8001 inter 1h observe layer4 error-limit 1 on-error mark-down
udp-lb syslog
  dgram-bind :5005
  proxy-requests 2
  proxy-responses 0
  server x 127.0.0.1:9005
  server y 127.0.0.1:+4001
frontend metrics
  bind 127.0.0.1:8002
  http-request use-service prometheus-exporter
X
ip address add 192.0.2.20/32 dev lo
PYTHONPATH=$0/udp python3 -B - <<'X' 2>&1
from peers import *
echo("a", 9001); echo("b", 9002, "::1")
c = client(5001, "127.0.0.9")
print("each:", *(ask(c) for _ in range(4)), len(ask(c, bytes(65000))))
print("addresses:", *(ask(client(*to)) for to in [(5011, "192.0.2.20"), (5021, "::1"), (5021, "127.0.0.9")]))
reaches("each/FRONTEND", "mode scur stot req_tot bin bout", "udp 0 8 8 65000 65008")

c, d, third = client(5002), client(5002), client(5002)
print("long:", ask(c), ask(d), ask(c), ask(d))
third.send(b"")
reaches("long/FRONTEND", "scur dcon", "2 1")
api("set maxconn frontend long 9; set server long/a state drain")
print("draining:", ask(c), ask(third))
api("set server long/a state maint")
print("maintenance:", ask(c))
reaches("long/a", "scur", "0")
print(api("del server long/a"), api("add server long/n 127.0.0.1:9001 ssl"), api("add server long/n 127.0.0.1:9001"))
api("enable server long/n; set weight long/b 0; shutdown sessions server long/b")
reaches("long/FRONTEND", "scur", "0")
print("added:", ask(c))
api("disable frontend long")
d.send(b"")
reaches("long/FRONTEND", "dcon", "2")

# One client address, so that one thread has all these flows and uses its socket again.
server, c, senders, responses = bound("127.0.0.1", 9003), client(5003), [], []
for _ in range(3):
    c.send(b"query")
    sender = server.recvfrom(99)[1]
    for earlier in set(senders) - {sender}:
        server.sendto(b"late", earlier)
    senders.append(sender)
    server.sendto(b"right", sender); server.sendto(b"twice", sender)
    responses.append(c.recv(99).decode())
print("responses:", *responses, "from", *{host for host, _ in senders}, "new ports:", len(set(senders)) > 1)
server.close(); c.send(b"refused")
reaches("manual/m", "scur econ", "0 1")
api("disable server manual/m"); c.send(b"nobody")
reaches("manual/BACKEND", "econ", "2")

server = bound("127.0.0.1", 9004)
reaches("silent/s", "check_status", "L4OK")
client(5004).send(b"")
reaches("silent/s", "scur eresp status", "0 1 DOWN")

x, y, c = bound("127.0.0.1", 9005), bound("127.0.0.1", 9006), client(5005)
for i in range(8):
    c.send(b"%d" % i)
print("syslog:", *(b"".join(s.recv(9) for _ in range(4)).decode() for s in (x, y)))
X
get 127.0.0.1:8002/metrics | grep '^haproxy_server_sessions_total.*"each"'
finish; grep '^127' lines | uniq -c
#> each: a b a b 65001
#> addresses: b a b
#> long: a b a b
#> draining: a b
#> maintenance: b
#> Server deleted. 'ssl' does not apply in a 'udp-lb' section. New server registered.
#> added: a
#> responses: right right right from 127.0.0.7 new ports: True
#> syslog: 0145 2367
#> haproxy_server_sessions_total{proxy="each",server="a"} 4
#> haproxy_server_sessions_total{proxy="each",server="b"} 4
#>       3 127.0.0.1 127.0.0.1:5003 manual/m 127.0.0.1:9003 5 5 --
#>       1 127.0.0.1 127.0.0.1:5003 manual/m 127.0.0.1:9003 7 0 SC
#>       1 127.0.0.1 127.0.0.1:5003 manual/<NOSRV> -:- 0 0 SC
