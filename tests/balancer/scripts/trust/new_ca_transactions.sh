# A CA file and a CRL file can be prepared together, and a cut CA file is refused.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate ca ec /CN=ca -addext basicConstraints=critical,CA:true; signed user /CN=user ca; certificate site ec /CN=s
: >index; printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\ndefault_md=sha256\n' >c.cnf
openssl ca -config c.cnf -gencrl -cert ca.pem -keyfile ca.pem -crldays 3 -out crl.pem 2>/dev/null
serve <<C
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem ca-file ca.pem crl-file crl.pem verify required
  http-request return content-type text/plain string "let in\n"
C
prepare() { api "set ssl $* <<"$'\n'"$(cat)"$'\n'; }
prepare "ca-file ca.pem" <ca.pem; prepare "crl-file crl.pem" <crl.pem
api commit ssl ca-file ca.pem; api commit ssl crl-file crl.pem
{ cat site.pem; head -4 ca.pem; } | prepare ca-file ca.pem; api commit ssl ca-file ca.pem
get -k -E user.pem https://127.0.0.1:8443
#> transaction created for CA ca.pem!
#> transaction created for CRL crl.pem!
#> Committing ca.pem.
#> Success!
#> Committing crl.pem.
#> Success!
#> Invalid payload
#> Can't update ca.pem!
#> No ongoing transaction! !
#> Can't commit ca.pem!
#> let in
