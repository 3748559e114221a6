# A blank before a converter, lists of lengths, Vary by Referer, a check's host, and a scope without a value.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
serve <<'X'
cache c
  total-max-size 1
  process-vary on
listen site
  bind 127.0.0.1:8002
  acl known ssl_c_sha1, hex AB12
  http-request deny if { req.fhdr(user-agent), lower crawler }
  http-request use-service prometheus-exporter if { path /metrics }
  http-request cache-use c
  http-response cache-store c
  option httpchk GET /health HTTP/1.1 %[srv_name].test
  server s 127.0.0.1:9000 check
frontend behind
  bind 127.0.0.1:9000
  option http-buffer-request
  http-request deny if { path /health } !{ hdr(host) s.test }
  http-request return content-type text/plain lf-string "%[req.fhdr(content-length)]\n" if METH_POST
  http-request return content-type text/plain lf-string "%[hdr(n)]\n" hdr vary referer hdr cache-control max-age=900
X
until_true is L7OK counter site s check_status
echo "$(code 8002 -A Crawler) $(code 8002 -A browser) $(code '8002/metrics?scope')"
for length in '3, 3' 003 '3, 4' '3,'; do
  get --http2-prior-knowledge -H "content-length: $length" -d abc 127.0.0.1:8002
done
for n in a1 a2 b3 b4 a5; do text 8002/picture -e "${n:0:1}" -H "n: $n"; done | xargs
#> 403 200 400
#> 3
#> 3
#> no answer
#> no answer
#> a1 a1 b3 b3 a1
