# OpenSSL's providers, the columns for OCSP stapling, and the secrets and errors of a server's connection.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; signed one /CN=one ca -set_serial 17; cat ca.pem >>one.pem
printf 'V\t330101000000Z\t\t11\tunknown\t/CN=one\n' >index
openssl ocsp -index index -rsigner ca.pem -rkey ca.pem -CA ca.pem -issuer ca.pem -serial 17 -ndays 2 \
  -respout one.pem.ocsp >/dev/null 2>&1
serve 'ssl-provider-path /none\nssl-provider base\nssl-propquery ?fips=yes\ntune.ssl.keylog on' <<'X'
frontend secure
  bind 127.0.0.1:8443 ssl crt one.pem
  bind 127.0.0.1:8444 ssl crt ca.pem
  http-request return hdr secret %[ssl_fc_client_traffic_secret_0]
listen plain
  bind 127.0.0.1:8002
  retries 0
  log stdout format raw local0
  log-format "%ST %[bc_err] %[bc_err_name]"
  http-response add-header secret %[ssl_bc_client_traffic_secret_0]
  server good 127.0.0.1:8443 ssl verify none
  server bad 127.0.0.1:8443 ssl ca-file ca.pem verifyhost other
X
api show ssl providers | sorted
get -i 127.0.0.1:8002 | grep -E '^secret: [0-9a-f]{64}' | uniq -c | cut -c1-14
get 127.0.0.1:8002 >/dev/null
for port in 8443 8444; do get -k --cert-status https://127.0.0.1:$port >/dev/null; done
api show stat secure 1 -1 typed | sed -n 's/.*\.\(ssl.*ocsp_staple\)\..*:/\1 /p'
finish; cat lines
for line in 'ssl-provider none' 'ssl-propquery fips=yes' 'ssl-propquery ==' \
  'ssl-provider-path /none\nssl-provider default\nssl-provider legacy'; do
  listen '8001 ssl crt ca.pem' "$line" >bad; "$HAPROXY" -c -f bad >>log 2>&1; echo "$line: $?"
done
#> 	- base
#> 	- default
#> Loaded providers : 
#>       2 secret
#> ssl_ocsp_staple 1
#> ssl_failed_ocsp_staple 0
#> 200 0 -
#> 503 32 SSL_MISMATCH
#> ssl-provider none: 1
#> ssl-propquery fips=yes: 1
#> ssl-propquery ==: 1
#> ssl-provider-path /none\nssl-provider default\nssl-provider legacy: 1
