# Rules and health checks share one engine, and its verdict depends on neither the clock nor the length of a text.
# shellcheck shell=bash
mkdir empty; : >late
serve "  chroot $PWD/empty" <<'C'
listen l
  bind 127.0.0.1:8002
  http-request deny if { path_reg '^/(a|b)*x$' } || { path_reg '(c|d)*[ef]$' } || { path_reg '^/(z+)+$' }
  http-request deny if { path_reg -f late }
  http-request use-service prometheus-exporter
backend checked
  option httpchk
  http-check expect rstring ^[[:lower:]]{5}$
  server s 127.0.0.1:8001 check inter 30s
C
code() { get -o /dev/null -w '%{http_code}\n' "127.0.0.1:8002/$1"; }
many() { head -c "$1" /dev/zero | tr '\0' "$2"; }
until_true eval 'api show stat | grep -q ",L7"'; api show stat | grep -o 'L7[A-Z]*'
code "$(many 14000 a)x"
api 'add acl late ^/(<(?<n>[[:digit:]])(?&n)>)'; code '<12>'
# This match takes long enough for a pause to fall into it.
code "$(many 9000 c)-e" & client=$!
# shellcheck disable=SC2154
for _ in 1 2 3; do sleep 0.03; kill -STOP "$p"; sleep 0.3; kill -CONT "$p"; done; wait $client
get "127.0.0.1:8002/$(many 60 z)-?scope=buoy" | grep '^buoy_balancer_regex'
finish
#> L7OK
#> 403
#> 403
#> 403
#> buoy_balancer_regex_limits_total 1
