# A healthcheck section replaces the backend's check for the servers that name it.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
certificate
serve 'max-spread-checks 1' <<'X'
frontend origin
  bind 127.0.0.1:9000
  bind 127.0.0.1:9001 ssl crt site.pem
  http-request return status 201 if { path /own } { hdr(host) own }
  http-request return status 418 if { path /rules } { ssl_fc }
  http-request return status 503
healthcheck own
  type httpchk GET /own HTTP/1.1 %[srv_name]
listen w
  bind 127.0.0.1:8002
  option httpchk
  default-server check inter 1m
  server usual 127.0.0.1:9000
  server own 127.0.0.1:9000 healthcheck own
  server rules 127.0.0.1:9000 healthcheck rules verify none
  server raw 127.0.0.1:8001 healthcheck raw
  server redis 127.0.0.1:9000 healthcheck redis
backend plain
  default-server healthcheck own
  server own 127.0.0.1:9000 check inter 1m check-proto h2
  server unchecked 127.0.0.1:9000
healthcheck rules
  type httpchk
  http-check connect port 9001 ssl
  http-check send uri /rules
  http-check expect status 418
healthcheck raw
  type tcp-check
  tcp-check send "GET / HTTP/1.0\r\n\r\n"
  tcp-check expect string hello
healthcheck redis
  type redis-check
X
api add server w/added 127.0.0.1:8001 check inter 1s healthcheck raw
api enable server w/added; api enable health w/added
servers() { api show stat -1 4 -1 | cut -d, -f1,2,37,38 | sed '1d; s/\* //'; }
all_checked() { ! servers | grep -q INI; }
until_true all_checked
servers
for wrong in 'backend b\nserver s 127.0.0.1:1 check healthcheck none' 'healthcheck a' 'healthcheck' \
  'healthcheck a\ntype external-check' 'healthcheck a\ntype httpchk\nhealthcheck a\ntype httpchk' \
  'healthcheck a\ntype httpchk\ntcp-check connect' 'healthcheck a\nhttp-check expect status 200\ntype httpchk' \
  'healthcheck a\ntype httpchk\nmode http'; do
  { listen 8001; printf '%b\n' "$wrong"; } >wrong.cfg
  "$HAPROXY" -c -f wrong.cfg >/dev/null 2>&1; echo "$wrong: $?"
done
#> New server registered.
#> w,usual,L7STS,503
#> w,own,L7OK,201
#> w,rules,L7OK,418
#> w,raw,L7OK,0
#> w,redis,L7STS,0
#> w,added,L7OK,0
#> plain,own,L7OK,201
#> plain,unchecked,,
#> backend b\nserver s 127.0.0.1:1 check healthcheck none: 1
#> healthcheck a: 0
#> healthcheck: 1
#> healthcheck a\ntype external-check: 1
#> healthcheck a\ntype httpchk\nhealthcheck a\ntype httpchk: 1
#> healthcheck a\ntype httpchk\ntcp-check connect: 1
#> healthcheck a\nhttp-check expect status 200\ntype httpchk: 0
#> healthcheck a\ntype httpchk\nmode http: 1
