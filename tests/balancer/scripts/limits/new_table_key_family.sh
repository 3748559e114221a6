# The runtime API converts an address to the family of its table, as a rule does with a client's.
# shellcheck shell=bash
serve <<X
frontend limited
  bind 127.0.0.1:8002
  stick-table type ipv6 size 10 expire 1h store http_req_cnt
  http-request track-sc0 src
  http-request deny deny_status 429 if { sc_http_req_cnt(0) gt 1 }
  http-request return status 200
backend short
  stick-table type ip size 10 store gpc0
X
status() { get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002; }
status; status; idle
api clear table limited key 127.0.0.1
status
api set table short key ::ffff:192.0.2.1 data.gpc0 7
api show table short key 192.0.2.1 | grep -o 'key=[^ ]*\|gpc0=.*'
#> 200
#> 429
#> 200
#> key=192.0.2.1
#> gpc0=7
