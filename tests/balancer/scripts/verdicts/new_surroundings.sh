# Rules and sockets with ip_nonlocal_bind, an inherited listener, a Unix client, a negative mss and force-persist.
# shellcheck shell=bash
echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind
ip link add v0 up type veth peer name v1; ip link set v1 up; ip address add 192.0.2.9/24 dev v0
cat >inherit <<X
#!/usr/bin/python3
import os, socket, sys
listener = socket.create_server(("127.0.0.1", 8002))
os.dup2(listener.fileno(), 77)
os.execvp("$HAPROXY", ["$HAPROXY", *sys.argv[1:]])
X
chmod +x inherit
HAPROXY=./inherit serve <<X
  bind fd@77
  bind :8005 mss -100
  option clitcpka
frontend local
  bind :8003
  http-request set-src query
  http-request return content-type text/plain lf-string "%[query] %[src_is_local]\\n"
listen forced
  bind :8004
  cookie S
  option redispatch
  retries 1
  force-persist if { path /forced }
  server dead 127.0.0.1:1 cookie dead
  server alive 127.0.0.1:8001 cookie alive
listen unix
  bind $PWD/unix
  http-request set-dst-port int(8001)
  http-request set-dst ipv4(127.0.0.1)
  server any 0.0.0.0:0
X
get '127.0.0.1:8003/?{192.0.2.1,192.0.2.9,127.0.0.5,::1,2001:db8::1}'
for path in forced other; do get -b S=dead -o /dev/null -w '%{http_code}\n' 127.0.0.1:8004/$path; done
get --unix-socket unix http://site/
exec 3<>/dev/tcp/127.0.0.1/8002 4<>/dev/tcp/127.0.0.1/8005
ss -Htno state established sport 8002 | grep -o keepalive
ss -Htni state established dport 8005 | grep -cE ' mss:[0-9]{4}'
#> 192.0.2.1 0
#> 192.0.2.9 1
#> 127.0.0.5 1
#> ::1 1
#> 2001:db8::1 0
#> 503
#> 200
#> hello
#> keepalive
#> 1
