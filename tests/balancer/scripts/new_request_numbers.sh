# Rules get the request's number, also where no log format has it.
# shellcheck shell=bash
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  http-request return content-type text/plain lf-string "%rt %[txn.id32]\n"
X
get 127.0.0.1:8002/{a,b,c} | awk 'NR == 1 { first = $1 } { print $1 - first, $2 - first }'
#> 0 0
#> 1 1
#> 2 2
