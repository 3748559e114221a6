# shellcheck shell=bash
# A client that gives up on many requests to a slow backend, as gRPC does at deadlines, keeps its connection.
serve <<END
listen b
  bind 127.0.0.1:8002 proto h2
  option abortonclose
  server s 127.0.0.1:9000
END
python3 - <<'END'
import contextlib, socket, time
server = socket.create_server(("127.0.0.1", 9000))
server.settimeout(30)
client = socket.create_connection(("127.0.0.1", 8002))
client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
def frame(kind, flags, stream, body):
    client.sendall(len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body)
client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
frame(4, 0, 0, b"")
try:
    for first in range(1, 6000, 80):
        streams = range(first, first + 80, 2)
        for stream in streams:
            frame(1, 5, stream, b"\x82\x86\x84\x01\x01a")
        requests = [server.accept()[0] for _ in streams]
        time.sleep(0.02)
        for stream in streams:
            frame(3, 0, stream, b"\0\0\0\x08")
        for request in requests:
            with request, contextlib.suppress(ConnectionResetError):
                while request.recv(999):
                    pass
    print("all requests arrived")
except OSError:
    print("the connection was lost")
END
#> all requests arrived
