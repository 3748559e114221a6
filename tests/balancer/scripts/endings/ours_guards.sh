# Honest traffic passes the guards. A flood does not, and the log names the guard.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
serve <<'X'
listen w
  bind 127.0.0.1:8002
  server s 127.0.0.1:9000
udp-lb u
  dgram-bind 127.0.0.1:8002
  maxconn 1
  server s 127.0.0.1:9000
X
python3 - <<'X'
import contextlib, socket, threading
socket.setdefaulttimeout(30)
listener = socket.create_server(("127.0.0.1", 9000))
def frame(kind, flags, stream, body=b""):
    return len(body).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + body
def connect(frames):
    client = socket.create_connection(("127.0.0.1", 8002))
    client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frames)
    return client, client.makefile("rb")

# The server pads its chunk sizes, and the client returns its windows in small steps.
client, frames = connect(frame(1, 5, 1, b"\x82\x86\x84\x01\x01a"))
chunks = (b"00000064;a=b\r\n" + bytes(100) + b"\r\n") * 5000 + b"0\r\n\r\n"
server = listener.accept()[0]
threading.Thread(target=server.sendall, args=[b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n" + chunks]).start()
got = 0
while got < 500000 and (header := frames.read(9))[3] not in (3, 7):
    length = len(frames.read(int.from_bytes(header[:3], "big"))) * (header[3] == 0)
    client.sendall((frame(8, 0, 0, b"\0\0\0\x20") + frame(8, 0, 1, b"\0\0\0\x20")) * (length // 32))
    got += length
print(got)

for flood in frame(8, 0, 0, b"\0\0\0\1") * 5000, frame(1, 0, 1) + frame(9, 0, 1) * 99:
    with contextlib.suppress(ConnectionError):
        connect(flood)[1].read()
datagrams = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(3)]
datagrams[0].bind(("127.0.0.1", 9000))
for client in *datagrams[1:], datagrams[1]:
    client.sendto(b"a", ("127.0.0.1", 8002))
datagrams[0].recv(9), datagrams[0].recv(9)
X
until_true grep -q udp-flows log; grep -o 'Guard [^ ]*' log
#> 500000
#> Guard h2-frames
#> Guard h2-headers
#> Guard udp-flows
