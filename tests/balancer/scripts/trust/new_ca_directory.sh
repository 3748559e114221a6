# Of a ca-file directory only *.pem, *.crt, *.cer and *.crl are trusted, and no hidden file.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site; mkdir cas
names=(good.pem old.pem.disabled old.crt.bak .hidden.pem)
for n in "${names[@]}"; do
  certificate ca ec "/CN=$n" -addext basicConstraints=critical,CA:true
  openssl x509 -in ca.pem -out "cas/$n"; signed "user$n" /CN=user ca
done
serve <<C
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem ca-file cas verify required
  http-request return content-type text/plain string "let in\n"
C
for n in "${names[@]}"; do echo "$n: $(get -k -E "user$n.pem" https://127.0.0.1:8443)"; done
#> good.pem: let in
#> old.pem.disabled: no answer
#> old.crt.bak: no answer
#> .hidden.pem: no answer
