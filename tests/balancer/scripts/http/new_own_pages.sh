# The exporter and the statistics page are compressed and named in the log; listeners have metrics.
# shellcheck shell=bash
serve <<'C'
listen f
  bind 127.0.0.1:8002
  option socket-stats
  log stdout format raw local0
  log-format "%s"
  compression algo gzip
  stats uri /stats
  http-request deny if { path /deny }
  http-request use-service prometheus-exporter if { path /metrics }
  server s 127.0.0.1:8001 pool-max-conn 7
C
get 127.0.0.1:8002/deny >/dev/null
get --compressed -D headers 127.0.0.1:8002/stats | grep -c '</html>'; grep -o gzip headers
get --compressed -D headers --http2-prior-knowledge 127.0.0.1:8002/metrics |
  grep '^haproxy_\(listener_requests_denied\|listener_status.*OPEN\|server_idle_connections_limit\)'
grep -o gzip headers
finish; sorted < lines
#> 1
#> gzip
#> haproxy_listener_requests_denied_total{proxy="f",listener="sock-1"} 1
#> haproxy_listener_status{proxy="f",listener="sock-1",state="OPEN"} 1
#> haproxy_server_idle_connections_limit{proxy="f",server="s"} 7
#> gzip
#> <NOSRV>
#> <PROMEX>
#> <STATS>
