# In HTTP mode a fetch of raw bytes does not match and does not wait. The delay is longer than the client's timeout.
# shellcheck shell=bash
rules='  tcp-request inspect-delay 60s
  tcp-request content reject if { req.ssl_hello_type 1 }
  tcp-request content reject if { req.ssl_sni -m found } || { req.ssl_ver gt 0 } || { req.ssl_alpn -m found }
  tcp-request content reject if { req.payload(0,900) -m found } || { req.payload_lv(0,2) -m found } || RDP_COOKIE
  tcp-request content reject if { distcc_param(DIST) -m found }
  tcp-request content set-var(txn.name) req.ssl_sni'
serve <<C
frontend in_frontend
  bind 127.0.0.1:8002
$rules
  tcp-request content capture req.ssl_sni len 9
  default_backend plain
frontend in_backend
  bind 127.0.0.1:8003
  default_backend inspects
backend plain
  server s 127.0.0.1:8001
backend inspects
$rules
  server s 127.0.0.1:8001
C
get 127.0.0.1:8002; get 127.0.0.1:8003
finish
#> hello
#> hello
