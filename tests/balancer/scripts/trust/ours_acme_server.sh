# Servers are shown the certificate that ACME has renewed.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
signed app /CN=other ca -set_serial 9
mock_ca; configure https://127.0.0.1:9001/directory
cat >>haproxy.cfg <<C
listen out
  bind 127.0.0.1:8081
  server s 127.0.0.1:8445 ssl verify none crt app.pem
frontend in
  bind 127.0.0.1:8445 ssl crt server.pem verify required ca-file ca.pem
  http-request return content-type text/plain lf-string "%[ssl_c_serial,hex]\n"
C
start; until_true serves 01; get 127.0.0.1:8081
#> 01
