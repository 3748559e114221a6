# An IPv6 socket gives its own address, as in HAProxy. A conntrack entry that our own packet made is not believed.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
# Needs: nftables
serve <<'X'
frontend site
  bind :::8002 v4v6
  http-request return content-type text/plain lf-string "%[dst] %[dst_port]\n"
listen late
  bind 127.0.0.1:8003
  mode tcp
  log stdout format raw local0
  log-format "%fp %B"
  server s 127.0.0.1:9000
X
python3 - <<'P'
import socket, subprocess
listener = socket.create_server(("127.0.0.1", 9000))
client = socket.create_connection(("127.0.0.1", 8003))
server = listener.accept()[0]
subprocess.run(["nft", """add table inet t; add chain inet t o { type nat hook output priority 0; }
  add rule inet t o tcp dport 80 redirect to :8002"""])
server.send(b"x")
client.recv(1)
P
get 127.0.0.5; get '[::1]'; get '[::1]:8002'
finish; cat lines
#> ::ffff:127.0.0.1 8002
#> ::1 8002
#> ::1 8002
#> 8003 1
