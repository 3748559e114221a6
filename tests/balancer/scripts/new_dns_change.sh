# After DNS has given a server another address, no request uses a pooled connection to the former one.
# shellcheck shell=bash
cat >dns.py <<'P'
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("127.0.0.1", 5353))
while True:
    query, client = s.recvfrom(512)
    question = query[12:query.index(0, 12) + 5]
    record = b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton(open("address").read().strip())
    s.sendto(query[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + question + record, client)
P
echo 127.0.0.2 >address; python3 dns.py &
serve <<'C'
resolvers dns
  nameserver n 127.0.0.1:5353
  timeout resolve 100ms
  timeout retry 100ms
  hold valid 100ms
  hold timeout 100s
  hold other 100s
frontend in
  bind 127.0.0.1:8002
  use_backend %[path,field(2,/)]
backend h1
  http-reuse always
  server s app.test:9000 resolvers dns resolve-prefer ipv4 init-addr none pool-purge-delay 60s
backend h2
  http-reuse always
  server s app.test:9000 resolvers dns resolve-prefer ipv4 init-addr none pool-purge-delay 60s proto h2
frontend out
  bind :9000
  http-request return status 200 content-type text/plain lf-string "%[dst]\n"
C
at() { [ "$(api show servers state | grep -cF " s $1 2 0 ")" = 2 ]; }
ask() { for b in h1 h2; do for _ in 1 2 3; do get -f "127.0.0.1:8002/$b"; done | uniq; done | xargs; }
until_true at 127.0.0.2; ask
echo 127.0.0.3 >next; mv next address; until_true at 127.0.0.3; ask
finish
#> 127.0.0.2 127.0.0.2
#> 127.0.0.3 127.0.0.3
