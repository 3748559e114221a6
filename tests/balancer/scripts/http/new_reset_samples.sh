# The samples for streams that an HTTP/2 client or server has reset.
# shellcheck shell=bash
serve <<'X'
listen f
  bind 127.0.0.1:8002
  log stdout format raw local0
  option abortonclose
  retries 0
  http-reuse never
  log-format "%HM %[fs.aborted] %[fs.rst_code] %[bs.aborted] %[bs.rst_code]"
  use-server h1 if { method PUT }
  server h2 127.0.0.1:9000 proto h2
  server h1 127.0.0.1:8001 weight 0
X
python3 - <<'P'
import socket
def frame(kind, flags, stream, data=b""):
    return len(data).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, stream]) + data
def until(reader, *kinds):
    while (head := reader.read(9)) and head[3] not in kinds:
        reader.read(int.from_bytes(head[:3], "big"))
    reader.read(int.from_bytes(head[:3], "big"))
listener = socket.create_server(("127.0.0.1", 9000))
for method in b"\x82", b"\x83":
    client = socket.create_connection(("127.0.0.1", 8002))
    client.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frame(1, 5, 1, method + b"\x86\x84\1\1a"))
    server = listener.accept()[0]
    server.send(frame(4, 0, 0))
    reader = server.makefile("rb"); reader.read(24); until(reader, 1)
    if method == b"\x82":
        client.send(frame(3, 0, 1, b"\0\0\0\x08")); until(reader, 3)
    else:
        server.send(frame(3, 0, 1, b"\0\0\0\x0b")); until(client.makefile("rb"), 1, 3)
P
get -X PUT 127.0.0.1:8002
finish; cat lines
#> hello
#> GET 1 8 0 -
#> POST 0 - 1 11
#> PUT 0 - 0 -
