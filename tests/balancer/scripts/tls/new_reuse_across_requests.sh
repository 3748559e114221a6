# One cached page serves both versions; pool-low-conn keeps a connection for each name; -dV turns verification off.
# shellcheck shell=bash
# shellcheck source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=a.test
serve <<'C'
cache pages
  total-max-size 1
listen cached
  bind 127.0.0.1:8443 ssl crt site.pem
  http-request cache-use pages
  http-response cache-store pages
  server s 127.0.0.1:8444 ssl verify none
listen names
  bind 127.0.0.1:8002
  http-reuse always
  server s 127.0.0.1:8444 ssl verify none sni req.hdr(host) pool-low-conn 3
frontend behind
  bind 127.0.0.1:8444 ssl crt site.pem no-alpn
  http-request return status 200 content-type text/plain hdr cache-control max-age=600 lf-string "%[src_port] %[uuid]\n"
C
{ get -k --http1.1 https://127.0.0.1:8443; get -k --http2 https://127.0.0.1:8443; } | sort -u | wc -l
get --connect-to ::127.0.0.1:8002 'http://{a,b,c,a,b,c,a,b,c}.test/' | cut -d' ' -f1 | sort -u | wc -l
finish
sed -i 's/ verify none//' haproxy.cfg
"$HAPROXY" -c -q -f haproxy.cfg || echo "verification needs a CA"
"$HAPROXY" -c -q -dV -dR -dS -4 -f haproxy.cfg && echo "not with -dV"
#> 1
#> 3
#> verification needs a CA
#> not with -dV
