# shellcheck shell=bash
# Many ports and threads fit into the limit of open files that maxconn or ulimit-n gives.
for limit in 'maxconn 100' 'ulimit-n 500'; do
  listen 8001-8100 "  $limit\n  nbthread 8" >haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
  up 8100; get 127.0.0.1:8100
  kill $p; wait $p
done
#> hello
#> hello
