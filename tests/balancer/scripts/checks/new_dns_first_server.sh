# Of two servers that start with the only address of their name, the first keeps it.
# shellcheck shell=bash
cat >dns.py <<'P'
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("127.0.0.1", 5353))
while True:
    query, client = s.recvfrom(512)
    head = query[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + query[12:query.index(0, 12) + 5]
    s.sendto(head + b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x7f\0\0\1", client)
P
python3 dns.py &
until_true eval 'ss -Hlun | grep -q :5353'
serve <<'C'
resolvers dns
  nameserver n 127.0.0.1:5353
listen b
  bind 127.0.0.1:8002
  default-server resolvers dns resolve-prefer ipv4 init-addr 127.0.0.1
  server first app.test:8001
  server spare app.test:8001 disabled
C
until_true eval 'api show servers state b | grep -qE "(first|spare) - "'
get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002
#> 200
