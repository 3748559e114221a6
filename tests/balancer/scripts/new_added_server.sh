# A server that is added at run time may have a cookie and an initial state.
# shellcheck shell=bash
serve <<'C'
listen web
  bind 127.0.0.1:8002
  balance roundrobin
  cookie SRV insert
  server s1 127.0.0.1:9001 cookie s1
backend plain
  mode tcp
  balance roundrobin
frontend out
  bind 127.0.0.1:9001-9002
  http-request return status 200 content-type text/plain lf-string "%[dst_port]\n"
C
api add server web/s2 127.0.0.1:9002 cookie s2; api enable server web/s2
second() { get -i 127.0.0.1:8002 | grep -qi '^set-cookie: SRV=s2'; }
until_true second
for _ in 1 2 3; do get -b SRV=s2 127.0.0.1:8002; done | xargs
api add server web/s3 127.0.0.1:1 check init-state fully-down
api enable health web/s3; api enable server web/s3
api show stat | grep ^web,s3, | cut -d, -f18 | cut -d' ' -f1
api add server plain/s 127.0.0.1:1 cookie s
finish
#> New server registered.
#> 9002 9002 9002
#> New server registered.
#> DOWN
#words> The cookie has no effect, because the backend is not in HTTP mode.
#> New server registered.
