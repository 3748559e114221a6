# Files of authorities, revocations, ticket keys and statuses at run time, and certificates that servers are shown.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"; signed one /CN=one.test ca -set_serial 17; signed two /CN=two.test ca -set_serial 18; signed user /CN=user ca -set_serial 19
cat ca.pem >> one.pem; for _ in 1 2 3; do openssl rand 80 | base64 -w0; echo; done > keys
printf '[ca]\ndefault_ca = d\n[d]\ndatabase = index\ncrlnumber = crlnumber\ndefault_md = sha256\n' > ca.conf
printf 'R\t300101000000Z\t260101000000Z\t1008\tunknown\t/CN=bad\n' > index; echo 01 > crlnumber
openssl ca -config ca.conf -gencrl -crldays 30 -cert ca.pem -keyfile ca.pem -out crl.pem 2>/dev/null
printf 'V\t330101000000Z\t\t11\tunknown\t/CN=one.test\n' > statuses
answer() { openssl ocsp -index statuses -rsigner ca.pem -rkey ca.pem -CA ca.pem -issuer ca.pem -serial 17 -ndays 5 -respout "$1" >/dev/null 2>&1; }
answer one.pem.ocsp; answer later
cat > haproxy.cfg <<L
global
  stats socket $PWD/sock level admin
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen up
  bind 127.0.0.1:8001
  http-request return status 200
frontend web
  bind 127.0.0.1:8443 ssl crt one.pem ca-file ca.pem crl-file crl.pem verify optional tls-ticket-keys keys
  http-request return status 200 content-type text/plain lf-string "%[ssl_c_s_dn(CN)]\n"
listen app
  bind 127.0.0.1:8002
  server s 127.0.0.1:8443 ssl verify required ca-file ca.pem crt user.pem
L
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
up 8001
say() { printf '%b\n' "$1" | timeout 30 socat -t 30 ./sock - | sed -E '/^ *$/d; /@system/d; s/((Last|Next|This) Update|Produced At|not[A-Z][a-z]*|SHA1 FingerPrint|Serial|Issuer [A-Z][a-z]* Hash): .*/\1/; s/(Certificate ID key : |OCSP Response Key: ).+/\1KEY/'; }
say 'show ssl ca-file'; say 'new ssl ca-file n.pem'; say 'new ssl ca-file n.pem'; say 'show ssl ca-file'; say 'show ssl ca-file n.pem'
say "set ssl ca-file n.pem <<\n$(cat ca.pem)\n"; say 'commit ssl ca-file n.pem'; say 'show ssl ca-file n.pem'
say 'del ssl ca-file n.pem'; say 'del ssl ca-file n.pem'; say 'del ssl ca-file ca.pem'; say 'del ssl ca-file'; say 'new ssl ca-file'
say 'new ssl crl-file n'; say "set ssl crl-file n <<\n$(cat crl.pem)\n"; say 'commit ssl crl-file n'; say 'show ssl crl-file'; say 'show ssl crl-file n'; say 'del ssl crl-file n'; say 'del ssl crl-file crl.pem'
say 'show tls-keys'; say 'show tls-keys #0' | sed 1,2d | cut -d' ' -f2 | cmp - keys; say 'show tls-keys 0'; say 'set ssl tls-key #0 abc'
next=$(openssl rand 80 | base64 -w0); say "set ssl tls-key keys $next"; say 'show tls-keys keys' | grep -cF "$next"
say 'show ssl ocsp-response'; id=$(printf 'show ssl ocsp-response\n' | socat -t 30 ./sock - | sed -n 's/.*ID key : //p' | tail -1)
say "show ssl ocsp-response $id" | head -12; say 'show ssl cert one.pem.ocsp' | head -2; say 'show ssl cert one.pem' | tail -1; say 'show ssl ocsp-response abcd'
say "set ssl ocsp-response <<\n$(base64 later)\n"; say 'set ssl ocsp-response abc'; say 'set ssl ocsp-response'
get 127.0.0.1:8002; say 'show ssl cert'; say "set ssl cert user.pem <<\n$(cat two.pem)\n"; say 'commit ssl cert user.pem'; get 127.0.0.1:8002
say 'set server app/s ssl off'; get -o /dev/null -w '%{http_code}\n' 127.0.0.1:8002; say 'set server app/s ssl on'; get 127.0.0.1:8002
kill $p; wait $p
#> # filename
#> ca.pem - 1 certificate(s)
#> New CA file created 'n.pem'!
#> CA file 'n.pem' already exists!
#> # filename
#> ca.pem - 1 certificate(s)
#> n.pem - 0 certificate(s)
#> transaction created for CA n.pem!
#> Committing n.pem
#> Success!
#> Filename: n.pem
#> Status: Unused
#> Certificate #1:
#> Serial
#> notBefore
#> notAfter
#> Subject Alternative Name: 
#> Algorithm: EC256
#> SHA1 FingerPrint
#> Subject: /CN=Test CA
#> Issuer: /CN=Test CA
#> CA file 'n.pem' deleted!
#> Can't remove the CA file: CA file 'n.pem' doesn't exist!
#> Can't remove the CA file: CA file 'ca.pem' in use, can't be deleted!
#> 'del ssl ca-file' expects a CA file name
#> 'new ssl ca-file' expects a filename
#> New CRL file created 'n'!
#> transaction created for CRL n!
#> Committing n
#> Success!
#> # filename
#> crl.pem
#> n
#> Filename: n
#> Status: Unused
#> Certificate Revocation List #1:
#> Version 2
#> Signature Algorithm: ecdsa-with-SHA256
#> Issuer: /CN=Test CA
#> Last Update
#> Next Update
#> Revoked Certificates:
#>     Serial Number: 1008
#>         Revocation Date: Jan  1 00:00:00 2026 GMT
#> CRL file 'n' deleted!
#> Can't remove the CRL file: CRL file 'crl.pem' in use, can't be deleted!
#> # id (file)
#> 0 (keys)
#words> No 'tls-ticket-keys' file has this name or number
#words> The key is not valid base64.
#> TLS ticket key updated!
#> 1
#> # Certificate IDs
#> Certificate ID key : KEY
#haproxy> Certificate path : one.pem
#>  Certificate ID:
#>    Issuer Name Hash
#>    Issuer Key Hash
#>    Serial Number: 11
#> OCSP Response Data:
#>     OCSP Response Status: successful (0x0)
#>     Response Type: Basic OCSP Response
#>     Version: 1 (0x0)
#>     Responder Id: CN = Test CA
#>     Produced At
#>     Responses:
#>     Certificate ID:
#>       Hash Algorithm: sha1
#>       Issuer Name Hash
#>       Issuer Key Hash
#>       Serial Number: 11
#> OCSP Response Data:
#>     OCSP Response Status: successful (0x0)
#> OCSP Response Key: KEY
#words> No loaded certificate has this ID.
#> OCSP Response updated!
#> 'set ssl ocsp-response' received invalid base64 encoded response.
#> 'set ssl ocsp-response' expects response in base64 encoding.
#> user
#> # filename
#> one.pem
#> user.pem
#> Transaction created for certificate user.pem!
#> Committing user.pem.
#> Success!
#> two.test
#> server ssl setting updated.
#> 502
#> server ssl setting updated.
#> two.test
