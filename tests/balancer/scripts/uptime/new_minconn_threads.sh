# All requests of a minconn server end at once. It takes as many from its queue, whichever threads those wait on.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
serve 'nbthread 3' <<'X'
listen b
  bind 127.0.0.1:8002
  fullconn 20
  server s 127.0.0.1:9000 minconn 1 maxconn 10
X
python3 - <<'X'
import socket
server = socket.create_server(("127.0.0.1", 9000))
server.settimeout(30)
def ask(command):
    with socket.socket(socket.AF_UNIX) as api:
        api.connect("sock")
        api.sendall(command.encode() + b"\n")
        return api.makefile().read()
def await_load(count):
    while ask("show stat b 2 -1").splitlines()[1].split(",")[4] != str(count):
        pass
def take(count):
    taken = [server.accept()[0] for _ in range(count)]
    return [c for c in taken if c.recv(999)]
def finish(requests):
    for c in requests:
        with c:
            c.sendall(b"HTTP/1.0 204 OK\r\n\r\n")
for _ in range(30):
    clients = [socket.create_connection(("127.0.0.1", 8002)) for _ in range(14)]
    for c in clients:
        c.sendall(b"GET / HTTP/1.0\r\n\r\n")
    await_load(14)
    ask("set maxconn server b/s 10")  # HAProxy looks at its queue only then, or when a request ends.

    # The limit is half of the load, in which the request that ends still counts.
    for count in 7, 4, 2, 1:
        finish(take(count))
    await_load(0)
print("the server was always filled")
X
#> the server was always filled
