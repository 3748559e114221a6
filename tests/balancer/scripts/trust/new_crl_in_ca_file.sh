# A revocation list in the ca-file counts beside those of the crl-file.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
echo basicConstraints=critical,CA:true >ext; : >index
certificate root ec /CN=root -addext "$(cat ext)"; signed ca /CN=ca root -extfile ext; signed user /CN=user ca
printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\ndefault_md=sha256\n' >c.cnf
for n in root ca; do openssl ca -config c.cnf -gencrl -cert $n.pem -keyfile $n.pem -crldays 3 >$n.crl 2>/dev/null; done
cat root.pem ca.pem root.crl >trusted
serve <<C
frontend f
  bind 127.0.0.1:8443 ssl crt root.pem ca-file trusted crl-file ca.crl verify required
  http-request return content-type text/plain string "let in\n"
C
get -k -E user.pem https://127.0.0.1:8443
#> let in
