# The cache keeps one response for each Origin, and s-maxage counts before max-age (RFC 9111, 4.1 and 5.2.2.10).
# A response expires.
# shellcheck shell=bash
serve <<'C'
cache c
  total-max-size 4
  process-vary on
listen in
  bind 127.0.0.1:8002
  http-request cache-use c
  http-response cache-store c
  server s 127.0.0.1:9000
frontend out
  bind 127.0.0.1:9000
  http-after-response set-header vary Origin
  http-after-response set-header cache-control %[var(txn.control)]
  http-request set-var(txn.control) req.fhdr(x-control)
  http-request return status 200 content-type text/plain lf-string "%[req.hdr(x-n)]\n"
C
ask() { get -H "x-n: $1" -H "x-control: $2" -H "origin: $3" "127.0.0.1:8002/$4"; }
n=0
for origin in http://a http://b '' http://a http://b ''; do ask $((++n)) max-age=600 "$origin" page; done | xargs
for n in 1 2; do ask $n max-age=0,s-maxage=600 http://a shared; done | xargs
for n in 1 2; do ask $n max-age=0 http://a stale; done | xargs
for age in max-age s-maxage; do for n in 1 2; do ask $n $age=0,$age=600 http://a $age; done; done | xargs
ask 1 max-age=2 http://a brief
has_expired() { [ "$(ask 2 max-age=2 http://a brief)" = 2 ]; }
until_true has_expired
finish
#> 1 2 3 1 2 3
#> 1 1
#> 1 2
#> 1 2 1 2
#> 1
