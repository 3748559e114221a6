# An expired or "unknown" OCSP response does not replace a good one.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate ca ec /CN=ca -addext basicConstraints=critical,CA:true
signed site /CN=site ca -set_serial 1; openssl x509 -in ca.pem >>site.pem
respond() {
  openssl ocsp -index index -CA ca.pem -rsigner ca.pem -issuer ca.pem -cert site.pem -no_nonce -respout "$@" &>/dev/null
}
: >index; respond unknown -ndays 3
printf 'V\t491231000000Z\t\t01\tunknown\t/CN=site\n' >index; respond site.pem.ocsp -ndays 3
LC_ALL=C sed -E 's/\x18\x0f20[0-9]{2}/\x18\x0f2020/g' site.pem.ocsp >expired
serve <<<$'frontend f\n  bind 127.0.0.1:8443 ssl crt site.pem'
for file in unknown expired; do
  api set ssl ocsp-response "$(base64 -w0 $file)" | grep updated
  hello -status >/dev/null; grep -o 'Cert Status.*' seen || echo "no staple"
done
#> Cert Status: good
#> Cert Status: good
