# setcap lets a transparent proxy run without root, and keeps no other capability.
# shellcheck shell=bash
serve '  uid 65534\n  setcap cap_net_raw' <<'C'
listen transparent
  bind 127.0.0.1:8002
  source 0.0.0.0 usesrc clientip
  server s 127.0.0.1:8003
frontend server
  bind 127.0.0.1:8003
  http-request return status 200 content-type text/plain lf-string "from %[src]\n"
C
get --interface 127.0.0.9 127.0.0.1:8002
# shellcheck disable=SC2154
grep -h '^Cap\(Prm\|Eff\)' /proc/"$p"/task/*/status | cut -f2 | grep -v '^0*$' | sort -u
finish
#> from 127.0.0.9
#> 0000000000002000
