# A rush of new TLS clients does not hold up the handshake with a server, which has only timeout connect.
# shellcheck shell=bash disable=SC2154
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -keyout rush.pem -out rush.pem 2>/dev/null
serve <<'C'
global
  nbthread 1
listen web
  bind 127.0.0.1:8002
  bind 127.0.0.1:8003 ssl crt rush.pem
  server s 127.0.0.1:9000 ssl verify none
C
PYTHONPATH="$0" python3 -B - "$p" <<'P'
import contextlib, os, select, signal, socket, ssl, subprocess, sys
from sockets import *
def flight(context, received=b"", **side):
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    incoming.write(received)
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(incoming, outgoing, **side).do_handshake()
    return outgoing.read()
serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
serving.load_cert_chain("rush.pem")
listener = socket.create_server(("127.0.0.1", 9000))
hello = flight(ssl._create_unverified_context())
clients = [connect(8003, hello[:1]) for _ in range(200)]
while subprocess.check_output(["ss", "-Hltn", "sport = :8003"]).split()[1] != b"0":
    pass
request = connect(8002, b"GET / HTTP/1.1\r\nhost: h\r\n\r\n")
server = listener.accept()[0]
response = flight(serving, server.recv(9000), server_side=True)
# epoll reports sockets in the order in which they became readable.
order = select.epoll()
for c in [*clients, server]:
    order.register(c, select.EPOLLIN)
os.kill(int(sys.argv[1]), signal.SIGSTOP)
for c in clients:
    c.sendall(hello[1:])
server.sendall(response)
os.kill(int(sys.argv[1]), signal.SIGCONT)
for c in [*clients, server]:
    c.recv(1)
print("before most clients:", [fd for fd, _ in order.poll()].index(server.fileno()) < 100)
P
finish
#> before most clients: True
