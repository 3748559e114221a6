# SPOE: types, events, errors, and agents with and without pipelining.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >spoe.conf <<'X'
[e]
spoe-agent a
  groups g
  messages session backend response never
  option set-on-error error
  timeout processing 30s
  use-backend agents
spoe-message m
  args do=url_param(do) n=int(-1) yes=bool(1) ip=src method=method none=req.hdr(no) body=req.body
spoe-message session
  args dst_port
  event on-client-session
spoe-message backend
  args path
  event on-backend-http-request
spoe-message response
  acl good status 200
  args status
  event on-http-response if good
spoe-message never
  event on-frontend-http-request if { path /never }
spoe-group g
  messages m
X
agent 9001 pipelining; agent 9002
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  option http-buffer-request
  filter spoe engine e config spoe.conf
  http-request send-spoe-group e g
  http-response return content-type text/plain lf-string "error=%[var(txn.a.error)] %[var(txn.a.m)] %[var(txn.a.session)] %[var(txn.a.backend)] %[var(txn.a.response)] %[var(txn.a.never)]\n"
  default_backend b
backend b
  server s 127.0.0.1:8001
backend agents
  mode spop
  server a 127.0.0.1:9001
  server b 127.0.0.1:9002
X
show '8002/?do=well' -d body
show '8002/?do=well' --http2-prior-knowledge
show '8002/?do=close'
show '8002/?do=bye'
show 8002/ -d "$(printf %5000s '')"
get -Z --parallel-immediate '127.0.0.1:8002/?do=[10-69]' -o 'got#1' 2>/dev/null
echo "$(grep -H . got* | grep -cE "^got(..):error= .b'\1'") requests got their own verdict"
#> error= [b'well', 18446744073709551615, 1, b'\x7f\x00\x00\x01', b'POST', 0, b'body'] [8002] [b'/'] [200]   [200 0]
#> error= [b'well', 18446744073709551615, 1, b'\x7f\x00\x00\x01', b'GET', 0, b''] [8002] [b'/'] [200]   [200 0]
#> error=257  [8002]     [200 0]
#> error=269  [8002]     [200 0]
#> error=259  [8002]     [200 0]
#> 60 requests got their own verdict
