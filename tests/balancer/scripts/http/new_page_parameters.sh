# The parameters of the Prometheus exporter and of the statistics page.
# shellcheck shell=bash
serve <<'C'
frontend Pages
  bind 127.0.0.1:8002
  http-request use-service prometheus-exporter if { path /metrics }
  stats uri /stats
backend Web
  stick-table type ip size 10
  server s 127.0.0.1:9000
C
names() { echo "$1:" "$(get "127.0.0.1:8002/metrics?$1" | awk '$2 == "TYPE" {print $3}' | xargs)."; }
names metrics=haproxy_server_status,haproxy_process_nbthread
names 'metrics=haproxy_server_status&metrics=haproxy_sticktable_size'
names metrics=haproxy_server_status,-haproxy_server_status
names metrics=-haproxy_server_status,haproxy_backend_status
names 'scope=sticktable&metrics=-haproxy_sticktable_size'
names 'scope=backend&metrics=haproxy_server_status'
names metrics=haproxy_server_ssl_sess
get -o /dev/null -w '%{http_code}\n' '127.0.0.1:8002/metrics?metrics'
get '127.0.0.1:8002/metrics?extra-counters&metrics=haproxy_server_ssl_sess,haproxy_frontend_h2_data_rcvd' | grep Web
get '127.0.0.1:8002/metrics?extra-counters' | grep '^haproxy_frontend_h1_open_connections.*Pages' | cut -d' ' -f1
get '127.0.0.1:8002/stats;csv?scope=wEB' | cut -d, -f1,2 | xargs
get '127.0.0.1:8002/stats;json-schema' | grep -cFx "$(api show schema json)"
finish
#> metrics=haproxy_server_status,haproxy_process_nbthread: haproxy_process_nbthread haproxy_server_status.
#> metrics=haproxy_server_status&metrics=haproxy_sticktable_size: haproxy_server_status haproxy_sticktable_size.
#> metrics=haproxy_server_status,-haproxy_server_status: .
#> metrics=-haproxy_server_status,haproxy_backend_status: haproxy_backend_status.
#> scope=sticktable&metrics=-haproxy_sticktable_size: haproxy_sticktable_used.
#> scope=backend&metrics=haproxy_server_status: .
#> metrics=haproxy_server_ssl_sess: .
#> 400
#> haproxy_server_ssl_sess{proxy="Web",server="s",mod="ssl"} 0
#> haproxy_frontend_h1_open_connections{proxy="Pages",mod="h1"}
#> # pxname,svname Web,s Web,BACKEND
#> 1
