# HTTP/2 is agreed on in the TLS handshake; rules and logs know both.
. "$0/tls_lib.sh"
certificate one ec /CN=one
cat > haproxy.cfg <<'L'
global
  log stdout format raw local0
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen up
  bind 127.0.0.1:8001
  http-request return status 200
listen web
  log global
  log-format "%ft %sslv %HV %ST"
  bind 127.0.0.1:8443 ssl crt one.pem alpn h2,http/1.1
  http-request return status 200 content-type text/plain lf-string "%[ssl_fc] %[ssl_fc_alpn] %[ssl_fc_sni] %[fc_http_major]\n"
L
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
up 8001
for version in --http2 --http1.1 --no-alpn; do
  get -k -w '%{http_version}\n' $version --resolve a.test:8443:127.0.0.1 https://a.test:8443/ https://a.test:8443/
done
kill -USR1 $p; wait $p
grep -v '^Proxy .* stopped' lines | sorted
#> 1 h2 a.test 2
#> 2
#> 1 h2 a.test 2
#> 2
#> 1 http/1.1 a.test 1
#> 1.1
#> 1 http/1.1 a.test 1
#> 1.1
#> 1  a.test 1
#> 1.1
#> 1  a.test 1
#> 1.1
#> web~ TLSv1.3 HTTP/1.1 200
#> web~ TLSv1.3 HTTP/1.1 200
#> web~ TLSv1.3 HTTP/1.1 200
#> web~ TLSv1.3 HTTP/1.1 200
#> web~ TLSv1.3 HTTP/2.0 200
#> web~ TLSv1.3 HTTP/2.0 200
