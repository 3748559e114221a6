# First requests leave one idle HTTP/2 connection, and with nolinger a client's time-out ends both directions.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
serve <<'X'
global
  nbthread 1
listen w
  bind 127.0.0.1:8002
  server s 127.0.0.1:8003 proto h2 pool-purge-delay 1h
frontend server
  bind 127.0.0.1:8003 proto h2
  timeout client 1h
  http-request return status 200
listen abrupt
  mode tcp
  bind 127.0.0.1:8004
  option nolinger
  timeout client 300ms
  timeout server 1h
  server s 127.0.0.1:9000
X
for _ in 1 2 3 4 5; do code 8002 >/dev/null; done
until_true is 1 counter server FRONTEND scur; counter server FRONTEND scur
python3 - <<'X'
import select, socket
listener = socket.create_server(("127.0.0.1", 9000))
print(len(select.select([socket.create_connection(("127.0.0.1", 8004))], [], [], 30)[0]))
X
#> 1
#> 1
