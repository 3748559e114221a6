# A backend that buffers has the body before its content rules, and waits for it as long as the frontend's time-out.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
serve <<'X'
frontend patient
  bind 127.0.0.1:8002
  use_backend buffered if TRUE
frontend hasty
  bind 127.0.0.1:8003
  timeout client 500ms
  use_backend buffered if TRUE
backend buffered
  option http-buffer-request
  tcp-request content reject if { req.body -m sub evil }
  http-request return status 200
X
python3 - <<'X'
import socket
for port, body in (8002, b"good"), (8002, b"evil"), (8003, b""):
    client = socket.create_connection(("127.0.0.1", port), 15)
    client.sendall(b"POST / HTTP/1.1\r\nhost: a\r\nexpect: 100-continue\r\ncontent-length: 4\r\n\r\n")
    lines = client.makefile()
    while lines.readline().strip():
        pass
    client.sendall(body)
    print(lines.readline()[9:12] or "rejected")
X
#> 200
#> rejected
#> 408
