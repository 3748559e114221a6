# A TLS server runs a POST, loses the record of its response, and closes in good order. Our alert then draws a
# reset, which must invite no repeat. The server's own reset of an unread request still does.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
certificate
serve <<'C'
listen w
  bind 127.0.0.1:8002
  http-reuse never
  server s 127.0.0.1:9000 ssl verify none pool-purge-delay 1h
C
PYTHONPATH="$0" python3 -B - <<'P'
import ssl
from sockets import *
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("site.pem")
def server(c):
    received, to_send = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(received, to_send, server_side=True)
    def request():
        while True:
            try:
                return tls.read()
            except ssl.SSLWantReadError:
                c.sendall(to_send.read())
                received.write(c.recv(1 << 16))
    first = request()
    tls.write(OK)
    c.sendall(to_send.read())
    if b"/unread" in first:
        c.recv(1, socket.MSG_PEEK)
        return
    request()
    tls.write(OK)
    to_send.read()
    with contextlib.suppress(ssl.SSLWantReadError):
        tls.unwrap()
    # The record and the FIN leave together, so the socket is closed when the alert arrives.
    c.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    c.sendall(to_send.read())
serve(9000, server)
for ending, method in ("lost", "POST"), ("unread", "POST"), ("lost", "GET"):
    client = connect(8002, f"GET /{ending} HTTP/1.1\r\nhost: h\r\n\r\n".encode())
    first = status(client)
    client.sendall(f"{method} / HTTP/1.1\r\nhost: h\r\ncontent-length: 0\r\n\r\n".encode())
    print(ending, method, first, status(client) or "may be repeated")
P
finish
#> lost POST 200 502
#> unread POST 200 may be repeated
#> lost GET 200 may be repeated
