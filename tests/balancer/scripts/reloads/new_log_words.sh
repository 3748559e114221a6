# Rings and log-forward take the usual words of servers and binds.
# shellcheck shell=bash source=/dev/null
for text in 'ring r\n server s localhost:514 '{'check inter 1s','init-addr last,libc,none','maxconn 10'} \
  'log-forward f\n log stdout local0\n '{'bind :::514 v4v6','dgram-bind :514 transparent'}; do
  { listen 8001; printf '%b\n' "$text"; } >haproxy.cfg; "$HAPROXY" -q -c -f haproxy.cfg; echo "status $?"
done
#> status 0
#> status 0
#> status 0
#> status 0
#> status 0
