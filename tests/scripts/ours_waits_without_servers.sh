# A balancer that waited on a node that had just booted found no server. It begins to serve: they count as up until they
# are checked again.
# RealTime: checks of 200 ms must pass, and continuing a stalled process discards a pending TTIN.
printf 'defaults\n  mode http\n  timeout connect 60s\n  timeout client 60s\n  timeout server 60s
listen a\n  bind 127.0.0.1:8001\n  server s 127.0.0.1:8002 check inter 200 downinter 60s fall 1\n' > haproxy.cfg
BUOY_STANDBY=1 "$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
until_true grep -q "has no server available" log
printf 'listen b\n  mode http\n  timeout client 60s\n  bind 127.0.0.1:8002\n  http-request return status 200 content-type text/plain string "hello\\n"\n' > server.cfg
"$HAPROXY" -db -f server.cfg 2>/dev/null & s=$!
up 8002
get 127.0.0.1:8001
kill -TTIN $p
until_true curl -s -m 30 -o answer 127.0.0.1:8001
cat answer
kill $s $p; wait $p; echo "exit $?"
#> no answer
#> hello
#> exit 143
