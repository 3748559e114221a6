# tcp-response rules that do not wait, TE before the rules, two caches, and a service of a listen section.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
cache c
  total-max-size 1
cache d
  total-max-size 1
listen slow
  bind 127.0.0.1:8002
  http-request pause 200
  http-request return status 200 content-type a/b lf-string "<%[req.fhdr(te)]>"
listen at_once
  bind 127.0.0.1:8003
  tcp-response content close if METH_POST
  tcp-response content reject unless { status 200 }
  server s 127.0.0.1:8002
listen delayed
  bind 127.0.0.1:8004
  http-request deny if { req.hdr(te) deflate }
  tcp-response inspect-delay 1m
  tcp-response content close if METH_POST
  tcp-response content reject unless { status 200 }
  server s 127.0.0.1:8002
listen cached
  bind 127.0.0.1:8005
  filter cache c
  filter cache d
  http-request use-service prometheus-exporter if { path /metrics }
  http-request cache-use c if { req.hdr(use) c }
  http-request cache-use d if { req.hdr(use) d }
  http-response set-header cache-control max-age=60
  http-response cache-store c
  http-response cache-store d
  http-response set-header from "<%[res.cache_name]>"
  server s 127.0.0.1:8002
X
echo "$(code 8003) $(code 8003 -d a) $(code 8004) $(code 8004 -d a)"
echo "$(code 8004 -H 'te: deflate') $(text 8004 -H 'te: gzip') $(text 8004 -H 'te: gzip, trailers')"
echo "$(code 8005/metrics) $(counter cached BACKEND stot)"
for caches in c,d c d c,d; do text 8005 -H "use: $caches" -i | grep -oP '^from: \K<.*>'; done | xargs
#> 000 502 200 502
#> 403 <> <trailers>
#> 200 0
#> <> <c> <d> <d>
