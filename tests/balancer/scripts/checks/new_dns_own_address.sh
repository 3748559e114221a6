# Names are still resolved after the machine's own address has changed.
# shellcheck shell=bash
cat >dns.py <<'P'
import contextlib, socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("192.0.2.53", 5353))
while True:
    query, client = s.recvfrom(512)
    question = query[12:query.index(0, 12) + 5]
    records = [b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + socket.inet_aton(a) for a in open("addresses").read().split()]
    head = query[:2] + b"\x81\x80\0\1\0" + bytes([len(records), 0, 0, 0, 0])
    with contextlib.suppress(OSError):  # The query may be from the address that has just gone.
        s.sendto(head + question + b"".join(records), client)
P
publish() { echo "$@" >next; mv next addresses; }
at() { api show servers state b | grep -qF " $1 2 0 "; }
soon() { for _ in $(seq 60); do "$@" && return; sleep 0.05; done; return 1; }
own() { ip address add "$1/32" dev lo; ip route replace local 192.0.2.53 dev lo src "$1" table local; }
own 192.0.2.1
publish 127.0.0.2; python3 dns.py &
serve <<'C'
resolvers dns
  nameserver n 192.0.2.53:5353
  timeout resolve 100ms
  timeout retry 100ms
  hold valid 100ms
frontend out
  bind :9000
  http-request return status 200 content-type text/plain lf-string "%[dst]\n"
listen b
  bind 127.0.0.1:8002
  default-server resolvers dns resolve-prefer ipv4 init-addr none
  server s app.test:9000
C
until_true at 127.0.0.2
own 192.0.2.2; ip address del 192.0.2.1/32 dev lo
publish 127.0.0.3; soon at 127.0.0.3; get 127.0.0.1:8002
#> 127.0.0.3
