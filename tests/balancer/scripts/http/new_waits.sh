# Each wait has its own deadline, a condition is evaluated once, and a cache hit can wait.
# shellcheck shell=bash
serve <<'X'
cache c
  total-max-size 1
frontend origin
  bind 127.0.0.1:8003
  http-request return content-type text/plain string "kept\n" hdr cache-control max-age=60
listen l
  bind 127.0.0.1:8002
  stick-table type ip size 9 store gpc0
  http-request track-sc0 src
  http-request pause 1ms if { sc0_inc_gpc0 gt 0 }
  http-request wait-for-body time 30s
  http-request cache-use c
  http-response cache-store c
  http-response set-header x-before %[sc0_get_gpc0]
  http-response pause 1ms
  http-response set-header x-after %[res.cache_hit]
  server s 127.0.0.1:8003
X
for _ in 1 2; do get -i 127.0.0.1:8002 | tr -d '\r' | grep -E '^(x-|kept)' | xargs; done
get 127.0.0.1:8002 -d late -H 'Expect: 100-continue'
#> x-before: 1 x-after: 0 kept
#> x-before: 2 x-after: 1 kept
#> kept
