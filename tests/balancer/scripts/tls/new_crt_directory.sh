# A directory behind crt is a crt-list. Deploy hooks of ACME clients add a certificate to it with these commands.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
for name in a b; do certificate $name ec /CN=$name.test; done
mkdir certs empty; cp a.pem certs; : >list
serve <<'C'
frontend web
  bind 127.0.0.1:8443 ssl crt certs/
  bind 127.0.0.1:8444 ssl crt empty crt-list list strict-sni
C
api show ssl crt-list
api new ssl cert certs/b.pem
api "set ssl cert certs/b.pem <<%EOF%"$'\n'"$(sed /END/G b.pem)"$'\n%EOF%\n'
api commit ssl cert certs/b.pem | tail -1
api add ssl crt-list certs/ certs/b.pem
api add ssl crt-list certs certs/b.pem
api show ssl crt-list -n certs/
hello -servername b.test; hello -noservername
api del ssl crt-list certs/ certs/b.pem; hello -servername b.test
api add ssl crt-list empty certs/b.pem | tail -1; hello -connect 127.0.0.1:8444 -servername b.test
api add ssl crt-list list certs/a.pem | tail -1; hello -connect 127.0.0.1:8444 -servername a.test
finish
#> certs
#> empty
#> list
#> New empty certificate store 'certs/b.pem'!
#> Transaction created for certificate certs/b.pem!
#> Success!
#> Inserting certificate 'certs/b.pem' in crt-list 'certs'.
#> Success!
#words> Can't edit the crt-list: that certificate already exists in the directory.
#> # certs
#> certs/a.pem:0
#> certs/b.pem:1
#> CN=b.test ECDSA
#> CN=a.test ECDSA
#> Entry 'certs/b.pem' deleted in crtlist 'certs'!
#> CN=a.test ECDSA
#> Success!
#> CN=b.test ECDSA
#> Success!
#> CN=a.test ECDSA
