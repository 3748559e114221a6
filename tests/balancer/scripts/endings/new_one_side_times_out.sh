# The time-out of a silent side closes only its own direction. The other side still gets its message through.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
serve <<'X'
listen a_silent_client
  mode tcp
  bind 127.0.0.1:8002
  timeout client 500ms
  server s 127.0.0.1:9000
listen a_silent_server
  mode tcp
  bind 127.0.0.1:8003
  timeout server 500ms
  server s 127.0.0.1:9000
X
python3 - <<'X'
import socket
socket.setdefaulttimeout(30)
listener = socket.create_server(("127.0.0.1", 9000))
for port, order in (8002, 1), (8003, -1):
    silent, other = (socket.create_connection(("127.0.0.1", port)), listener.accept()[0])[::order]
    other.sendall(other.recv(9) + b"late")
    other.close()
    print(silent.makefile().read())
X
idle
#> late
#> late
