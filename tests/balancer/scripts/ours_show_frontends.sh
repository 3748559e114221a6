# The console reads from "show frontends" where each frontend listens and where it sends its clients.
# shellcheck shell=bash
serve <<'C'
frontend web
  bind 127.0.0.1:8002,:8003
  use_backend api if { path_beg /api/ }
  use_backend %[req.hdr(host),lower] if { path /any }
  default_backend app
frontend off
  disabled
  bind :8004
backend api
backend app
C
api show frontends | tr '\t' '|'
#> # frontend|kind|value
#> a|bind|127.0.0.1:8001
#> a|backend|a
#> web|bind|127.0.0.1:8002
#> web|bind|0.0.0.0:8003
#> web|backend|api
#> web|backend|%[req.hdr(host),lower]
#> web|backend|app
