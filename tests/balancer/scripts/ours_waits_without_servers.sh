# A balancer that waited on a node that had just booted found no server. It begins to serve: they count as up until they
# are checked again.
# RealTime: checks of 200 ms must pass.
printf 'defaults\n  mode http\n  timeout connect 60s\n  timeout client 60s\n  timeout server 60s
listen a\n  bind 127.0.0.1:8001\n  server s 127.0.0.1:8002 check inter 200 downinter 60s fall 1\n' > haproxy.cfg
# In the cluster daemon's place: when the pipe is opened, it tells the balancer that clients reach this node.
mkfifo serve
BUOY_STANDBY=1 python3 -c 'import os, socket, sys
balancer, daemon = (socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in range(2))
balancer.bind("attach"); balancer.listen(); daemon.connect("attach")
if os.fork() == 0:
    open("serve").close()
    daemon.send(b"S")
    sys.exit()
balancer.set_inheritable(True)
os.execvpe(sys.argv[1], sys.argv[1:], os.environ | {"BUOY_ATTACH_FD": str(balancer.fileno())})
' "$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
until_true grep -q "has no server available" log
printf 'listen b\n  mode http\n  timeout client 60s\n  bind 127.0.0.1:8002\n  http-request return status 200 content-type text/plain string "hello\\n"\n' > server.cfg
"$HAPROXY" -db -f server.cfg 2>/dev/null & s=$!
up 8002
curl -s -m 30 -o /dev/null -w '%{http_code}\n' 127.0.0.1:8001
: > serve
until_true curl -sf -m 30 -o answer 127.0.0.1:8001
cat answer
kill $s $p; wait $p; echo "exit $?"
#> 503
#> hello
#> exit 143
