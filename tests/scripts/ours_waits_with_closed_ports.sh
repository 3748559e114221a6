# A balancer that is started to wait opens no port, not for a moment either, until it is told to serve.
for global in '' '  noreuseport'; do
  { listen 8001 "$global"; echo '  server s 127.0.0.1:8002 check inter 100 fall 1'; } > haproxy.cfg
  rm -f waits log
  bash -c 'until [ -e waits ]; do : 2>/dev/null </dev/tcp/127.0.0.1/8001 && exec echo open; done; echo closed' & k=$!
  BUOY_STANDBY=1 "$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
  until_true grep -qs "has no server available" log
  touch waits; wait $k
  until_true eval 'kill -TTIN $p; curl -s -m 30 127.0.0.1:8001'
  kill $p; wait $p
done
#> closed
#> hello
#> closed
#> hello
