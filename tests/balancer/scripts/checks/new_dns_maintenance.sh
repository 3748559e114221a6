# A spare server of a template does not take the address of one that is in maintenance.
# shellcheck shell=bash
cat >dns.py <<'P'
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("", 5353))
while True:
    query, client = s.recvfrom(512)
    question = query[12:query.index(0, 12) + 5]
    records = [b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton(a) for a in open("addresses").read().split()]
    head = query[:2] + b"\x81\x80\0\1\0" + bytes([len(records), 0, 0, 0, 0])
    s.sendto(head + question + b"".join(records), client)
P
publish() { echo "$@" >next; mv next addresses; }
at() { api show servers state b | grep -qF " $1 2 0 "; }
soon() { for _ in $(seq 60); do "$@" && return; sleep 0.05; done; return 1; }
publish 127.0.0.2 127.0.0.3; python3 dns.py &
serve <<'C'
resolvers dns
  nameserver n 127.0.0.1:5353
  timeout resolve 100ms
  timeout retry 100ms
  hold valid 100ms
frontend out
  bind :9000
  http-request return status 200 content-type text/plain lf-string "%[dst]\n"
listen b
  bind 127.0.0.1:8002
  default-server resolvers dns resolve-prefer ipv4 init-addr none
  server-template s 4 app.test:9000
C
until_true at 127.0.0.2; until_true at 127.0.0.3
api "set server b/$(api show servers state b | awk '$5 == "127.0.0.2" { print $4 }') state maint"
publish 127.0.0.2 127.0.0.3 127.0.0.4; soon at 127.0.0.4
for _ in $(seq 6); do get 127.0.0.1:8002; done | sort -u
#> 127.0.0.3
#> 127.0.0.4
