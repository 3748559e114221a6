# A crl-file without a list lets no server pass.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate ca ec /CN=ca -addext basicConstraints=critical,CA:true; signed site /CN=site ca; cp ca.pem crl.pem
serve <<C
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem
  http-request return
listen l
  bind 127.0.0.1:8002
  retries 0
  server s 127.0.0.1:8443 ssl ca-file ca.pem crl-file crl.pem
C
get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002
#> 503
