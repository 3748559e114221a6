# The example's health checks, and the lines that a udp-lb section refuses.
# shellcheck shell=bash
for n in 20 31 32 41 42; do ip address add 192.0.2.$n/32 dev lo; done
sed 's/bind :/bind 192.0.2.20:/; s/ check$/ check inter 100ms/' "$0/../../../examples/udp/haproxy.cfg" >example
serve <example
PYTHONPATH=$0/udp python3 -B - <<'X' 2>&1
from peers import *
for row in "dns/a", "dns/b", "syslog/a", "syslog/b":
    reaches(row, "status", "DOWN")
dns, syslog = bound("192.0.2.32", 53), bound("192.0.2.42", 514)
def respond():
    while True:
        query, sender = dns.recvfrom(99)
        dns.sendto(query[:2] + b"\x81" + query[3:], sender)
threading.Thread(target=respond, daemon=True).start()
echo("no DNS", 53, "192.0.2.31")
reaches("dns/b", "status", "UP"); reaches("syslog/b", "status", "UP")
print(stat("dns/a", "status"), stat("syslog/a", "status"), *(ask(client(53, "192.0.2.20"), b"id?x")[3:] for _ in "12"))
client(514, "192.0.2.20").send(b"a line")
print(next(filter(None, iter(lambda: syslog.recv(99), None))).decode())
X
finish
cat >bad <<'X'
udp-lb a
  bind :53
  dgram-bind tcp@:53
  dgram-bind :53 ssl
  proxy-requests many
  balance uri
  tcp-request connection reject
  log-format %[src]
  server s /socket
  server t 127.0.0.1:53 send-proxy
X
printf 'udp-lb a\nudp-lb b\ndgram-bind :53\ntimeout client 0\n' >incomplete
for f in bad incomplete; do "$HAPROXY" -c -f $f 2>&1 | grep -o "\[$f:.*"; done
#> DOWN DOWN x x
#> a line
#> [bad:2] : 'bind' does not apply in a 'udp-lb' section; use 'dgram-bind'.
#> [bad:3] : 'dgram-bind' : stream-type address not acceptable in 'tcp@:53'
#> [bad:4] : 'ssl' is not supported yet for 'dgram-bind'
#> [bad:5] : 'proxy-requests' expects one number, 0 or more, but got 'many'.
#> [bad:6] : 'balance uri' does not apply in a 'udp-lb' section.
#> [bad:7] : 'tcp-request' does not apply in a 'udp-lb' section.
#> [bad:8] : 'log-format' takes variables but no samples in a 'udp-lb' section.
#> [bad:9] : 'server a/s' : a UDP server needs an IP address or a name.
#> [bad:10] : 'server a/t' : 'send-proxy' does not apply in a 'udp-lb' section.
#> [incomplete:1] : udp-lb 'a' : it has no 'dgram-bind'.
#> [incomplete:2] : udp-lb 'b' : a flow needs a time-out, so 0 is not allowed.
