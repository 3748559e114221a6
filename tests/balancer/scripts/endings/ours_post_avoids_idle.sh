# A request that cannot be repeated gets no connection that has been idle for half a second, from its own thread or from
# another. An idempotent request still does, and so does a client whose login may depend on its connection.
# shellcheck shell=bash
serve '  nbthread 2' <<'C'
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
  default-server pool-purge-delay 1h
listen shared
  bind 127.0.0.1:8002 thread 1
  server s 127.0.0.1:9000
listen proxied
  bind 127.0.0.1:8003 thread 1
  server s 127.0.0.1:9000 send-proxy
listen never
  bind 127.0.0.1:8004 thread 1
  http-reuse never
  server s 127.0.0.1:9000
listen login
  bind 127.0.0.1:8005 thread 1
  server s 127.0.0.1:9000
listen lent
  bind 127.0.0.1:8006 thread 1
  bind 127.0.0.1:8007 thread 2
  http-reuse always
  server s 127.0.0.1:9000
C
PYTHONPATH="$0" python3 -B - <<'P'
from time import sleep
from sockets import *
def server(c):
    while request := read_until(c):
        challenge = b"www-authenticate: NTLM\r\n" * (b"/login" in request)
        c.sendall(b"HTTP/1.1 %d X\r\n%bcontent-length: 0\r\nport: %d\r\n\r\n"
                  % (401 if challenge else 200, challenge, c.getpeername()[1]))
def server_port(c, request):
    c.sendall(request + b" HTTP/1.1\r\nhost: h\r\ncontent-length: 0\r\n\r\n")
    return read_until(c).split(b"port: ")[1].split()[0]
def after_pause(case):
    name, port, first, *other_port = case
    client = connect(port)
    ports = [server_port(client, first)]
    client = connect(*other_port) if other_port else client
    for request in b"PUT /", b"POST /", b"GET /":
        sleep(.7)
        client = connect(port) if other_port and request == b"POST /" else client
        ports.append(server_port(client, request))
    put, post, get = ("same" if a == b else "new" for a, b in zip(ports, ports[1:]))
    return f"{name}: PUT {put}, POST {post}" + f", GET {get}" * (not other_port)
serve(9000, server)
print(*in_parallel(after_pause, [("shared", 8002, b"GET /"), ("proxied", 8003, b"GET /"), ("never", 8004, b"GET /"),
                                 ("login", 8005, b"GET /login"), ("lent", 8006, b"GET /", 8007)]), sep="\n")
P
finish
#> shared: PUT same, POST new, GET same
#> proxied: PUT same, POST new, GET same
#> never: PUT same, POST same, GET same
#> login: PUT same, POST same, GET same
#> lent: PUT same, POST new
