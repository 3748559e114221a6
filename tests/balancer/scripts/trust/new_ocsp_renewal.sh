# Only a response about the served certificate is stapled, and the API can set it.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate ca ec /CN=ca -addext basicConstraints=critical,CA:true
for n in 1 2; do
  signed c$n /CN=site ca -set_serial $n; openssl x509 -in ca.pem >>c$n.pem
  printf 'V\t491231000000Z\t\t0%s\tunknown\t/CN=site\n' $n >index
  openssl ocsp -index index -CA ca.pem -rsigner ca.pem -issuer ca.pem -cert c$n.pem -no_nonce -ndays 3 \
    -respout r$n >/dev/null 2>&1
done
staple() { hello -status >/dev/null; grep -o 'Serial Number: 0.$' seen || echo "no staple"; }
start() { rm -f sock; serve <<<$'frontend f\n  bind 127.0.0.1:8443 ssl crt site.pem'; }
for file in r1 /dev/null; do
  echo "certificate 2 with $file"
  cp c2.pem site.pem; cp $file site.pem.ocsp; start; staple
  api set ssl ocsp-response "$(base64 -w0 r2)"; staple; finish
done
echo "renewal through the API"
cp c1.pem site.pem; cp r1 site.pem.ocsp; start; staple
api "set ssl cert site.pem <<"$'\n'"$(cat c2.pem)"$'\n'; api commit ssl cert site.pem | tail -1; staple
#> certificate 2 with r1
#> no staple
#> OCSP Response updated!
#> Serial Number: 02
#> certificate 2 with /dev/null
#> no staple
#> OCSP Response updated!
#> Serial Number: 02
#> renewal through the API
#> Serial Number: 01
#> Transaction created for certificate site.pem!
#> Success!
#> no staple
