# Certificates made for the names that clients ask for (generate-certificates).
. "$0/tls_lib.sh"
certificate ca ec "/CN=Own CA"; certificate one ec /CN=one.test
listen 8001 >haproxy.cfg; echo "  bind 127.0.0.1:8443 ssl crt one.pem generate-certificates ca-sign-file ca.pem" >>haproxy.cfg
"$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
up 8001
whole() { # whole NAME: the certificate is for this name, and its authority can be checked
  openssl s_client -nameopt oneline -connect 127.0.0.1:8443 -servername "$1" -verify_hostname "$1" -CAfile ca.pem </dev/null 2>&1 |
    sed -n 's/^issuer=//p; s/^Verify return code: //p; s/^ *Verify return code: //p' | sort -u
}
hello -noservername; hello -servername one.test; hello -servername other.test; whole other.test; hello -servername Third.test
kill $p; wait $p
sed -i "s/ ca-sign-file.*//" haproxy.cfg
"$HAPROXY" -c -f haproxy.cfg >log 2>&1; echo "without an authority: $?"
#> CN=one.test ECDSA
#> CN=one.test ECDSA
#> CN=OwnCA,CN=other.test ECDSA
#> 0 (ok)
#> CN = Own CA
#> CN=OwnCA,CN=third.test ECDSA
#> without an authority: 1
