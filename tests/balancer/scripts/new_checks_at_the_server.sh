# What a server's program sees of health checks.
# shellcheck shell=bash
# shellcheck source=tls_lib.sh
. "$0/tls_lib.sh"
certificate site ec /CN=site
cat >server.py <<'P'
import socket, ssl, sys
kind, port = sys.argv[1], int(sys.argv[2])
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("site.pem")
tls.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
listener = socket.create_server(("127.0.0.1", port))
while True:
    c = listener.accept()[0]
    try:
        if kind == "proxy":
            print(c.recv(99)[12:16].hex(), flush=True)
        elif kind == "tls":
            c = tls.wrap_socket(c, server_side=True, suppress_ragged_eofs=False)
            host = c.recv(999).decode().split("\r\n")[1]
            c.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")
            if c.recv(9) == b"":
                print(f"{host}, close_notify, ticket={c.session.has_ticket}", flush=True)
        else:
            print("accepted", flush=True)
    except OSError:
        pass
    c.close()
P
start() { python3 server.py "$1" "$2" >"$1.seen" & until_true eval "ss -Hltn 'sport = :$2' | grep -q ."; }
opened() { awk '/^Tcp: [0-9]/ { print $6 }' /proc/net/snmp; }
start plain 9001; start proxy 9002; start tls 9003

# The kernel sends the delayed ACK after 200 ms, so a check that is stalled for that long is seen.
serve <<'C'
backend b
  server s 127.0.0.1:9001 check inter 20ms
C
enough=$(($(opened) + 40)); many() { [ "$(opened)" -ge $enough ]; }; until_true many
finish
[ "$(wc -l <plain.seen)" -lt 20 ] && echo "checks that only connect are not accepted"

rm -f sock
serve '  pp2-never-send-local' <<'C'
backend proxy
  timeout check 60s
  server s 127.0.0.1:9002 check inter 200ms send-proxy-v2 check-send-proxy
  option httpchk
backend tls
  timeout check 60s
  option httpchk GET /ready HTTP/1.1 app.test
  server s 127.0.0.1:9003 check inter 200ms ssl verify none ssl-max-ver TLSv1.2 no-tls-tickets
C
until_true grep -q . proxy.seen; until_true grep -q . tls.seen
grep -m1 . proxy.seen; head -1 tls.seen
finish
#> checks that only connect are not accepted
#> 2111000c
#> host: app.test, close_notify, ticket=False
