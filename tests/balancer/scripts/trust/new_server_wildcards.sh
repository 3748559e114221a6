# A server's wildcard covers any one label, also before a single label.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site -addext 'subjectAltName=DNS:*.internal,DNS:*.example.test'
serve <<C
listen f
  bind 127.0.0.1:8002
  server s 127.0.0.1:8443 ssl verify required ca-file site.pem sni req.hdr(host) no-ssl-reuse
  retries 0
frontend origin
  bind 127.0.0.1:8443 ssl crt site.pem
  http-request return status 200
C
for host in app.example.test my_app.example.test app.internal a.b.internal; do
  echo "$host $(get -o /dev/null -w '%{http_code}' -H "Host: $host" 127.0.0.1:8002)"
done
#> app.example.test 200
#> my_app.example.test 200
#> app.internal 200
#> a.b.internal 503
