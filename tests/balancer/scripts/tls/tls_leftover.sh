# What one connection did not read is never taken for another's records. One thread serves them all, and no retry hides it.
. "$0/tls_lib.sh"
certificate site ec /CN=site.test
serve <<L
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem
  http-request return status 200 content-type text/plain string "secure\n"
listen app
  bind 127.0.0.1:8002
  retries 0
  http-reuse never
  option httpclose
  server s 127.0.0.1:8443 ssl verify none
L
for _ in 1 2 3; do
  get 127.0.0.1:8443 >/dev/null # no TLS where it is expected
  get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002
done
finish
#> 200
#> 200
#> 200
