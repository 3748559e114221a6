# A deployment that copies the previous certificate again does not undo its renewal.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
signed old /CN=app.test ca; : >index; echo 09 >serial
printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\nserial=serial\npolicy=p\n[p]\ncommonName=supplied\n' >c.cnf
openssl ca -batch -config c.cnf -md sha256 -cert ca.pem -keyfile ca.pem -outdir . -in request -notext \
  -startdate 200101000000Z -days 9 2>/dev/null | cat - key >old.pem
mock_ca; configure https://127.0.0.1:9001/directory; start; until_true serves 01
cp old.pem app.pem; reload; served -serial; openssl x509 -in .app.pem.replaced -noout -serial
#> serial=01
#> serial=09
