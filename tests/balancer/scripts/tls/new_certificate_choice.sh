# Which certificate a client gets, which files are refused, and what rules and the error log see of TLS.
# shellcheck shell=bash
# shellcheck source=/dev/null
. "$0/tls_lib.sh"
certificate exact ec /CN=shop.a.test -days 20000; certificate wild rsa '/CN=*.a.test'; certificate other rsa /CN=b.test
printf 'exact.pem\nwild.pem\nother.pem *\n' > list
serve '  ssl-default-bind-options strict-sni' <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt-list list no-strict-sni no-alpn
  bind 127.0.0.1:8444 ssl crt exact.pem
  bind 127.0.0.1:8445 ssl crt exact.pem no-strict-sni ca-file other.pem verify required crt-ignore-err X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT
  log stdout format raw local0
  option dontlog-normal
  error-log-format "failed: %[ssl_fc_err,bool] %[bc_err]"
  http-request return status 200 content-type text/plain lf-string "%[ssl_f_notafter,length] %[ssl_c_verify]\n"
C
rsa=(-sigalgs RSA-PSS+SHA256)
hello -servername shop.a.test; hello -servername shop.a.test "${rsa[@]}"; hello -noservername "${rsa[@]}"
get -k https://127.0.0.1:8444; get -k --cert wild.pem https://127.0.0.1:8445
finish; grep -a "failed: 1" lines
head -c 400 other.pem >> exact.pem
"$HAPROXY" -c -f haproxy.cfg 2>&1 | grep -o 'unable to load certificate chain' | head -1
#> CN=shop.a.test ECDSA
#> CN=*.a.test RSA-PSS
#> CN=b.test RSA-PSS
#> no answer
#> 13 18
#> failed: 1 -
#> unable to load certificate chain
