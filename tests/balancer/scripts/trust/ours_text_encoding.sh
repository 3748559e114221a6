# A variable keeps its bytes, and a list's byte order mark is no part of its first entry.
# shellcheck shell=bash
export V='Kö東'; printf '\357\273\277/admin\n' >denied
serve '  zero-warning' <<'C'
frontend f
  bind 127.0.0.1:8002
  http-request deny if { path -f denied }
  http-request return content-type text/plain lf-string "%[env(V),hex]\n"
C
get 127.0.0.1:8002; curl -so /dev/null -w '%{http_code}\n' 127.0.0.1:8002/admin
#> 4BC3B6E69DB1
#> 403
