# A certificate's status that its issuer signed lies beside it, and goes to clients that ask.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"; signed one /CN=one ca -set_serial 17; cat ca.pem >> one.pem
printf 'V\t330101000000Z\t\t11\tunknown\t/CN=one\n' > index
answer() { openssl ocsp -index index -rsigner ca.pem -rkey ca.pem -CA ca.pem -issuer ca.pem -serial 17 -respout one.pem.ocsp "$@" >/dev/null 2>&1; }
ask() {
  listen 8001 '  ssl-default-bind-curves X25519:P-256' > haproxy.cfg; echo "  bind 127.0.0.1:8443 ssl crt one.pem" >> haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  up 8001; hello -status; grep -E 'OCSP response: no|OCSP Response Status|Cert Status' seen | sed 's,^ *,,'; kill $p; wait $p
}
answer -ndays 2; ask
rm one.pem.ocsp; ask
#> CN=one ECDSA
#> OCSP Response Status: successful (0x0)
#> Cert Status: good
#> CN=one ECDSA
#> OCSP response: no response sent
