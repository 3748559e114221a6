# Certificates are exchanged while clients come: set, commit, and lists that grow.
. "$0/tls_lib.sh"
certificate one rsa /CN=one.test -addext subjectAltName=DNS:one.test,DNS:other.test
certificate two ec /CN=two.test; certificate three rsa /CN=three.test; certificate ca ec "/CN=Test CA"; certificate other ec "/CN=Other CA"
signed user /CN=user other
printf 'one.pem\ntwo.pem [alpn http/1.1] two.test !x.test\n' > list
listen 8001 '  stats socket sock level admin\n  ssl-default-bind-curves X25519:P-256' > haproxy.cfg
sed -i "s!socket sock!socket $PWD/sock!" haproxy.cfg
echo "  bind 127.0.0.1:8443 ssl crt one.pem crt-list list ca-file ca.pem verify optional" >> haproxy.cfg
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
up 8001
say() { printf '%b\n' "$1" | timeout 30 socat -t 30 ./sock - | tr -d '\0' | sed -E '/^$/d; s/^(Serial|not[A-Z][a-z]*|SHA1 FingerPrint): .*/\1/; s/\.\.+$/../'; }
say 'show ssl cert'; say 'show ssl cert one.pem'; say 'show ssl cert nosuch'
say "set ssl cert one.pem <<\n$(cat three.pem)\n"; say 'show ssl cert'; hello -noservername
say 'abort ssl cert one.pem'; say 'abort ssl cert one.pem'; say 'commit ssl cert one.pem'
say "set ssl cert one.pem <<\n$(cat three.pem)\n"; say 'commit ssl cert two.pem'; say 'commit ssl cert one.pem'
hello -noservername; hello -servername one.test; hello -servername two.test
say "set ssl cert one.pem <<\njunk\n"; say "set ssl cert nosuch.pem <<\n$(cat three.pem)\n"
say 'new ssl cert new.pem'; say 'new ssl cert new.pem'; say 'show ssl cert new.pem'; say 'add ssl crt-list list new.pem'
say "set ssl cert new.pem <<\n$(cat other.pem)\n"; say 'commit ssl cert new.pem'
say 'show ssl crt-list'; say 'show ssl crt-list -n list'; say 'show ssl crt-list nosuch'
say 'add ssl crt-list list <<\nnew.pem [alpn foo] four.test !a.b\n'; say 'show ssl crt-list list'
hello -servername four.test -alpn foo
say 'add ssl crt-list list nosuch.pem'; say 'del ssl cert new.pem'
say 'del ssl crt-list list new.pem'; say 'del ssl crt-list list new.pem'; hello -servername four.test; say 'del ssl cert new.pem'; say 'del ssl cert new.pem'
say 'show ssl ca-file' | grep -v system;
hello -tls1_2 -cert user.pem -key user.pem >/dev/null; grep -c 'alert unknown ca' seen
say "set ssl ca-file ca.pem <<\n$(cat other.pem)\n"; say 'commit ssl ca-file ca.pem'
hello -tls1_2 -cert user.pem -key user.pem >/dev/null; grep -c 'alert unknown ca' seen
kill $p; wait $p
#> # filename
#> one.pem
#> two.pem
#> Filename: one.pem
#haproxy> Crt filename: one.pem
#haproxy> Key filename: one.pem
#haproxy> OCSP filename: one.pem.ocsp
#haproxy> SCTL filename: one.pem.sctl
#> Status: Used
#> Serial
#> notBefore
#> notAfter
#> Subject Alternative Name: DNS:one.test, DNS:other.test
#> Algorithm: RSA2048
#> SHA1 FingerPrint
#> Subject: /CN=one.test
#> Issuer: /CN=one.test
#> OCSP Response Key: 
#words> No single certificate has this name. 'show ssl cert' lists the names.
#> Transaction created for certificate one.pem!
#> # transaction
#> *one.pem
#> # filename
#> one.pem
#> two.pem
#> CN=one.test RSA-PSS
#> Transaction aborted for certificate 'one.pem'!
#> No ongoing transaction!
#> No ongoing transaction! !
#> Can't commit one.pem!
#> Transaction created for certificate one.pem!
#words> A change of 'one.pem' is staged, but none of 'two.pem'
#> Can't commit two.pem!
#> Committing one.pem..
#> Success!
#> CN=three.test RSA-PSS
#> CN=three.test RSA-PSS
#> CN=two.test ECDSA
#words> the file 'one.pem' has no certificate that can be read.
#> Can't load the payload
#> Can't update one.pem!
#words> No such certificate is loaded. Make it with 'new ssl cert' first.
#> Can't update nosuch.pem!
#> New empty certificate store 'new.pem'!
#> Certificate 'new.pem' already exists!
#> Filename: new.pem
#> Status: Empty
#> OCSP Response Key: 
#> Can't edit the crt-list: certificate 'new.pem' is empty!
#> Transaction created for certificate new.pem!
#> Committing new.pem
#> Success!
#> list
#> # list
#> one.pem:1
#> two.pem:2 [alpn http/1.1] two.test !x.test
#> didn't find the specified filename
#> Inserting certificate 'new.pem' in crt-list 'list'.
#> Success!
#> # list
#> one.pem
#> two.pem [alpn http/1.1] two.test !x.test
#> new.pem [alpn foo] four.test !a.b
#> CN=OtherCA ECDSA alpn foo
#> Can't edit the crt-list: certificate 'nosuch.pem' does not exist!
#> Can't remove the certificate: certificate 'new.pem' in use, can't be deleted!
#> Entry 'new.pem' deleted in crtlist 'list'!
#words> Can't delete the entry: the crt-list 'list' has no certificate 'new.pem'.
#> CN=three.test RSA-PSS
#> Certificate 'new.pem' deleted!
#> Can't remove the certificate: certificate 'new.pem' doesn't exist!
#> # filename
#> ca.pem - 1 certificate(s)
#> 1
#> transaction created for CA ca.pem!
#> Committing ca.pem..
#> Success!
#> 0
