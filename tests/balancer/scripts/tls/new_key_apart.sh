# Certificate and key are renewed one after the other. They must match at the commit.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
for name in old new; do
  certificate $name ec /CN=$name; openssl x509 -in $name.pem -out $name.crt; openssl pkey -in $name.pem -out $name.key
done
cp old.crt site.crt; cp old.key site.key
serve '  ssl-load-extra-del-ext' <<'C'
frontend web
  bind 127.0.0.1:8443 ssl crt site.crt
C
put() { api "set ssl cert $1 <<"$'\n'"$(cat "$2")"$'\n' | tail -1; }
commit() { api commit ssl cert site.crt | tail -1; hello -noservername; }
put site.crt new.crt; commit
put site.key new.key; commit
echo junk >junk; put site.crt junk; put site.key junk | cut -d' ' -f1,2
finish
#> Transaction created for certificate site.crt!
#> Can't commit site.crt!
#> CN=old ECDSA
#> Transaction updated for certificate site.crt!
#> Success!
#> CN=new ECDSA
#> Can't update site.crt!
#> Can't update
