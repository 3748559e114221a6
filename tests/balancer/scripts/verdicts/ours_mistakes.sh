# A check and a plain start refuse a mistake. A cluster's start closes the proxies that have it, and the others serve.
# shellcheck shell=bash
printf '%s\n' '^/[\w-.]+x$' >patterns
cat >sections <<'X'
frontend typo
  bind 127.0.0.1:8002
.if version_atleast(3.0)
  http-request deny if { path /admin }
  http-reqest deny if { path /secret }
.endif
  default_backend a
frontend front
  bind 127.0.0.1:8003
  use_backend first if { path_beg /first }
  use_backend second if { path_beg /second }
  use_backend heir if { path_beg /heir }
  default_backend a
backend first
  tcp-request content accept
  acl bad path_reg -f patterns
  http-request deny if bad
  http-request return status 200
backend second
  http-request deny if { path_reg -f patterns }
  http-request return status 200
defaults guarded
  mode http
  timeout server 60s
  timeout connect 60s
  tcp-request content accept
  http-request deny if { req.fhdr(x), length 3 }
backend heir from guarded
  http-request return status 200
X
{ listen 8001; cat sections; } >plain.cfg
"$HAPROXY" -c -f plain.cfg 2>/dev/null; echo "check: $?"
timeout 30 "$HAPROXY" -db -f plain.cfg 2>/dev/null; echo "start: $?"
export BUOY_CHECK_START=1
BUOY_DAMAGED_PEM=refuse "$HAPROXY" -c -f plain.cfg 2>/dev/null; echo "a cluster's reload: $?"
serve '  zero-warning\n  tune.stick-counters many' <sections
for target in 8001/ 8002/ 8002/admin 8002/secret 8003/ 8003/first 8003/second 8003/heir; do
  echo "$target $(curl -s -m 30 "127.0.0.1:$target" -o /dev/null -w '%{http_code}' | sed 's/000\|403/refused/')"
done
finish
grep -o "[a-z]* '[a-z]*' rejects all its traffic\|starts without this setting" log
#> check: 1
#> start: 1
#> a cluster's reload: 1
#> 8001/ 200
#> 8002/ refused
#> 8002/admin refused
#> 8002/secret refused
#> 8003/ 200
#> 8003/first refused
#> 8003/second refused
#> 8003/heir refused
#> starts without this setting
#> frontend 'typo' rejects all its traffic
#> backend 'first' rejects all its traffic
#> backend 'second' rejects all its traffic
#> backend 'heir' rejects all its traffic
