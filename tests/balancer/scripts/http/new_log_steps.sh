# log-steps and do-log write more lines than the last one, and a log-profile gives a target its own format for each.
serve <<'L'
log-profile own
  log-tag other
  on connect drop
  on http-req format "rule %[var(txn.a)]"
  on error format "failed %OG"
  on any format "any %OG %ST"
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
  retries 0
  log stdout format raw local0
  log-format "%f %OG %b/%s %ST %ts %{+Q}r"
backend b
  server s 127.0.0.1:8001
frontend all
  bind 127.0.0.1:8002
  log-steps all
  http-request deny if { path /no }
  default_backend b
frontend some
  bind 127.0.0.1:8003
  log-steps request
  default_backend b
listen tcp
  mode tcp
  bind 127.0.0.1:8004
  log-steps all
  log-format "%f %OG %b/%s %ts"
  server s 127.0.0.1:8001
listen rules
  bind 127.0.0.1:8005
  log-format "%f %OG %ts"
  tcp-request connection do-log
  tcp-request session do-log
  tcp-request content do-log
  tcp-response content do-log
  http-request do-log
  http-response do-log
  http-after-response do-log
  server s 127.0.0.1:8001
frontend profiled
  bind 127.0.0.1:8006
  log stdout format raw profile own local0
  log-steps connect,close
  log-format "%f %OG %ts"
  http-request set-var(txn.a) path
  http-request do-log
  default_backend b
frontend quiet
  bind 127.0.0.1:8007
  option dontlog-normal
  log-steps all
  http-request do-log
  default_backend b
frontend early
  bind 127.0.0.1:8008
  option logasap
  default_backend b
frontend both
  bind 127.0.0.1:8009
  option logasap
  log-steps accept,close
  default_backend b
L
get 127.0.0.1:8002/{1,2,no} 127.0.0.1:800{3,4,5,6,7,8,9}/x >/dev/null
# No half-close: if it arrives with the request, HAProxy logs a client's abort.
for port in 8002 8003 8006; do printf 'no\r\n\r\n' | socat -t 30 - tcp:127.0.0.1:$port,shut-none >/dev/null; done
finish; sort -s -k1,1 lines
#> all txn_accept all/<NOSRV> 0 -- "<BADREQ>"
#> all txn_request all/<NOSRV> -1 -- "GET /1 HTTP/1.1"
#> all txn_connect b/s -1 -- "GET /1 HTTP/1.1"
#> all txn_response b/s 200 -- "GET /1 HTTP/1.1"
#> all txn_close b/s 200 -- "GET /1 HTTP/1.1"
#> all txn_accept all/<NOSRV> 0 -- "<BADREQ>"
#> all txn_request all/<NOSRV> -1 -- "GET /2 HTTP/1.1"
#> all txn_connect b/s -1 -- "GET /2 HTTP/1.1"
#> all txn_response b/s 200 -- "GET /2 HTTP/1.1"
#> all txn_close b/s 200 -- "GET /2 HTTP/1.1"
#> all txn_accept all/<NOSRV> 0 -- "<BADREQ>"
#> all txn_request all/<NOSRV> -1 -- "GET /no HTTP/1.1"
#> all txn_close all/<NOSRV> 403 PR "GET /no HTTP/1.1"
#> all sess_error all/<NOSRV> 400 PR "<BADREQ>"
#> any txn_close 200
#> both txn_response b/s 200 -- "GET /x HTTP/1.1"
#> early txn_response b/s 200 -- "GET /x HTTP/1.1"
#> failed sess_error
#> profiled http-req --
#> profiled txn_connect --
#> profiled txn_close --
#> profiled sess_error PR
#> quiet http-req quiet/<NOSRV> -1 -- "GET /x HTTP/1.1"
#> rule /x
#> rules tcp-req-conn PR
#> rules tcp-req-sess PR
#> rules tcp-req-cont --
#> rules http-req --
#> rules tcp-res-cont --
#> rules http-res --
#> rules http-after-res --
#> rules txn_close --
#> some txn_request some/<NOSRV> -1 -- "GET /x HTTP/1.1"
#> some sess_error some/<NOSRV> 400 PR "<BADREQ>"
#> tcp txn_accept tcp/<NOSRV> --
#> tcp txn_connect tcp/s --
#> tcp txn_close tcp/s --
