# Which rules come before the statistics page and the monitor page, and what the page's form may change.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  tcp-request content reject if { req.hdr(banned) -m found }
  monitor-uri /up
  http-request deny if { path_beg /page } { req.hdr(outside) -m found }
  http-request use-service prometheus-exporter if { path /metrics }
  stats uri /page
  stats scope strips
  stats admin if { req.hdr(admin) -m found }
  use_backend %[req.hdr(to)]
  default_backend plain
backend strips
  http-request set-path %[path,bytes(3)]
  server s 127.0.0.1:8001
backend denies
  http-request deny
backend own
  stats uri /own
  http-request set-path /own
backend plain
  stats uri /plain
  server s 127.0.0.1:8001
X
what() { : >body; echo "$*: $(code "$@") [$(grep -om1 -e hello -e '<table' body | head -1)]"; }
what 8002/v1/page -H 'to: strips' -H 'outside: 1'
what 8002/page -H 'to: strips'
what 8002/page -H 'to: denies'
what 8002/other -H 'to: own'
what 8002/up
what 8002/up -H 'banned: 1'
form() { get -H 'admin: 1' -d "b=$1&s=s&action=maint" -w '%header{location}\n' "${@:2}"; }
form plain 127.0.0.1:8002/page 127.0.0.1:8002/plain
form strips 127.0.0.1:8002/page
echo "$(counter plain s status), $(counter strips s status)"
printf 'GET /metrics?scope=sticktable HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n' |
  socat -t 30 - tcp:127.0.0.1:8002,shut-none | grep -c '^0.$'
#> 8002/v1/page -H to: strips -H outside: 1: 200 [hello]
#> 8002/page -H to: strips: 200 [<table]
#> 8002/page -H to: denies: 200 [<table]
#> 8002/other -H to: own: 200 [<table]
#> 8002/up: 200 []
#> 8002/up -H banned: 1: 000 []
#> /page;st=DENY
#> /plain;st=DENY
#> /page;st=DONE
#> no check, MAINT
#> 1
