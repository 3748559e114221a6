# A new key may come before its certificate. A certificate without a key gets the key that was committed last.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
for name in site new last; do
  certificate $name ec /CN=$name; openssl x509 -in $name.pem -out $name.crt; openssl pkey -in $name.pem -out $name.key
done
openssl req -x509 -key last.key -subj /CN=renewed -out renewed.crt
serve <<'C'
frontend web
  bind 127.0.0.1:8443 ssl crt site.pem
C
put() { api "set ssl cert $1 <<"$'\n'"$(cat "$2")"$'\n' >/dev/null; }
commit() { api commit ssl cert site.pem | tail -1; hello -noservername; }
put site.pem.key new.key; api 'show ssl cert *site.pem'; put site.pem new.crt; commit
put site.pem last.pem; commit
put site.pem renewed.crt; commit
finish
#> Can't display the certificate: the private key does not belong to the certificate in the file 'site.pem'.
#> Success!
#> CN=new ECDSA
#> Success!
#> CN=last ECDSA
#> Success!
#> CN=renewed ECDSA
