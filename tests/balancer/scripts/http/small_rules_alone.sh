# A log format tells what the stream keeps although no section has a rule; a body that was waited for takes room that
# rules cannot have; a check names a network that there is no way to.
export HALF=$(printf %0120d 0)
serve '  tune.bufsize 4096\n  tune.maxrewrite 200\n  max-spread-checks 1' <<'L'
listen timeouts
  bind 127.0.0.1:8002
  log stdout format raw local0
  log-format "in use %[cur_server_timeout] %[cur_tunnel_timeout]"
  server s 127.0.0.1:8001
listen priority
  bind 127.0.0.1:8003
  log stdout format raw local0
  log-format "priority %[prio_class] %[prio_offset]"
  server s 127.0.0.1:8001
listen line
  bind 127.0.0.1:8004
  log stdout format raw local0
  log-format "line %[capture.req.method] %[capture.req.uri] %[capture.req.ver] %[capture.res.ver] %[fc_rcvd_proxy]"
  server s 127.0.0.1:8001
listen full
  bind 127.0.0.1:8005
  option http-buffer-request
  http-request strict-mode off if { path /lax }
  http-request add-header a "$HALF"
  http-request add-header a "$HALF"
  http-request return content-type text/plain lf-string "%[req.hdr_cnt(a)] of 2, "
listen awaited
  bind 127.0.0.1:8006
  http-request wait-for-body time 60s
  http-request add-header a "$HALF"
  http-request add-header a "$HALF"
  http-request return status 200
listen unreachable
  server s 192.0.2.1:9 check inter 60s
L
for port in 8002 8003 8004; do get 127.0.0.1:$port/x >/dev/null; until_true eval '[ $(wc -l <lines) = $((port - 8001)) ]'; done
cat lines
post() { printf %0$1d 0 | get -w '%{http_code}\n' --data-binary @- 127.0.0.1:${3:-8005}/$2 | tail -1; }
post 2000 strict; post 9000 strict; post 9000 lax; post 2000 '' 8006; post 9000 '' 8006
until_true grep -q 'unreachable/s is DOWN' log; grep -o 'reason.*, check' log | sort -u
#> in use 60000 0
#> priority 0 0
#> line GET /x HTTP/1.1 HTTP/1.1 0
#> 2 of 2, 200
#> 500
#> 1 of 2, 200
#> 200
#> 500
#> reason: Layer4 connection problem, info: "General socket error (Network is unreachable)", check
