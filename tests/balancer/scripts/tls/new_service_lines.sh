# Options of bind and server lines apply outside of proxies too, and an inherited socket need only be bound.
# shellcheck shell=bash
for name in old new; do
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -keyout - >$name.pem 2>/dev/null
done
mkdir certs; cp old.pem certs; cp old.pem certs/peer.pem; echo old.pem >sites
ip link add v0 type veth peer name v1
python3 - >seen <<'X' &
import socket, ssl, threading
def serve(name, listener):
    client, (source, _) = listener.accept()
    if name == "nameserver":
        (tls := ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)).load_cert_chain("old.pem")
        client = tls.wrap_socket(client, server_side=True)
        query = client.recv(999)[2:]
        reply = (query[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + query[12:query.index(b"test\0") + 9]
                 + b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4\x7f\0\0\x09")
        client.sendall(len(reply).to_bytes(2, "big") + reply)
    print(f"{name} from {source}\n", end="", flush=True)
    while data := client.recv(999):
        open(name, "ab", 0).write(data)
for port, name in enumerate(["peer", "ring", "backend", "nameserver"], 9001):
    threading.Thread(target=serve, args=(name, socket.create_server(("", port)))).start()
X
until_true eval 'ss -Hltn | grep -q :9004'
cat >inherit <<X
#!/usr/bin/python3
import os, socket, sys
(bound := socket.socket()).bind(("127.0.0.1", 8002))
os.dup2(bound.fileno(), 77)
os.execvp("$HAPROXY", ["$HAPROXY", *sys.argv[1:]])
X
chmod +x inherit
HAPROXY=./inherit serve "localpeer me\ncrt-base $PWD/certs\nstats socket :::7002 v4v6 accept-proxy" <<X
  bind fd@77
  bind :8443 ssl crt-list $PWD/sites
  server named app.test:80 resolvers r resolve-prefer ipv4 init-addr none
resolvers r
  nameserver n tcp@127.0.0.1:9004 source 127.0.0.5 ssl verify none
peers one
  bind :7000 interface v0
  server me
  server other 127.0.0.1:9001 source 127.0.0.5
  table t type ip size 9
peers two
  bind :::7001 v6only backlog 7
  server me
  server other 127.0.0.1:1 ssl verify none crt peer.pem
  table t type ip size 9
ring r
  format rfc5424
  timeout connect 9s
  timeout server 60s
  server s 127.0.0.1:9002 source 127.0.0.5
backend logs
  mode log
  source 127.0.0.6
  server s 127.0.0.1:9003 source 127.0.0.5
log-forward f
  bind :7003 accept-proxy interface lo
  log ring@r local0
  log backend@logs local0
X
get 127.0.0.1:8002
ss -Hltn | awk '$4 ~ /:700[013]$/ { print $4 } $4 ~ /:7001$/ { print "backlog", $3 }' | sorted
printf 'PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n<13>1 - host app - - - text\n' | socat - TCP:127.0.0.1:7003
until_true grep -qs text ring; until_true grep -qs text backend; until_true test -s peer
until_true eval 'api show servers state a | grep -q 127.0.0.9'
sorted <seen

printf 'PROXY UNKNOWN\r\nshow cli level\n' | socat -t 30 - TCP:127.0.0.1:7002 | grep .

api "del ssl cert $PWD/certs/peer.pem" | grep -o 'in use'
new=$PWD/certs/new.pem
{ api "new ssl cert $new"; api "set ssl cert $new <<"$'\n'"$(cat new.pem)"$'\n'; api "commit ssl cert $new"; } >/dev/null
api "add ssl crt-list $PWD/sites new.pem" | tail -n 1
openssl s_client -connect 127.0.0.1:8443 -servername new </dev/null 2>&1 | grep ^subject | tr -d ' '
#> hello
#> 0.0.0.0%lo:7003
#> 0.0.0.0%v0:7000
#> [::]:7001
#> backlog 7
#> backend from 127.0.0.5
#> nameserver from 127.0.0.5
#> peer from 127.0.0.5
#> ring from 127.0.0.5
#> operator
#> in use
#> Success!
#> subject=CN=new
