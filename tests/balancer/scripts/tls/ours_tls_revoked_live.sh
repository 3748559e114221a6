# A client's session ends with "commit ssl crl-file" or "ca-file", and counts on no bind that trusts another CA.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; certificate other ec /CN=other
signed site /CN=site ca; signed leaver /CN=leaver ca; signed stayer /CN=stayer ca
printf '%s\n' '[ca]' default_ca=c '[c]' database=index certificate=ca.pem private_key=ca.pem default_md=sha256 \
  default_crl_days=9 >ca.cnf
: >index; openssl ca -config ca.cnf -gencrl -out crl.pem 2>/dev/null
openssl x509 -in ca.pem -out trusted.crt
for _ in 1 2 3; do openssl rand -base64 80 | tr -d '\n'; echo; done >keys
serve <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem ca-file trusted.crt crl-file crl.pem verify required tls-ticket-keys keys
  bind 127.0.0.1:8444 ssl crt site.pem ca-file other.pem verify required tls-ticket-keys keys
  http-request return status 200 content-type text/plain lf-string "let in, resumed=%[ssl_fc_is_resumed]\n"
C
come() { # come PORT CLIENT -sess_in|-sess_out: with both versions of TLS
  for version in -tls1_2 -tls1_3; do
    printf 'GET / HTTP/1.0\r\n\r\n' |
      openssl s_client -quiet -connect "127.0.0.1:$1" -cert "$2.pem" "$version" "$3" "$2$version" 2>&1 |
      grep -Eo 'let in.*|certificate revoked|unknown ca' | head -1
  done | paste -sd'|'
}
replace() { api "set ssl $1 $2 <<"$'\n'"$(cat)"$'\n' >/dev/null; api "commit ssl $1 $2" | grep -o 'Success!'; }
come 8443 leaver -sess_out; come 8443 leaver -sess_in; come 8444 leaver -sess_in
openssl ca -config ca.cnf -revoke leaver.pem 2>/dev/null
openssl ca -config ca.cnf -gencrl 2>/dev/null | replace crl-file crl.pem
come 8443 leaver -sess_in
come 8443 stayer -sess_out
openssl x509 -in other.pem | replace ca-file trusted.crt
come 8443 stayer -sess_in
finish
#> let in, resumed=0|let in, resumed=0
#> let in, resumed=1|let in, resumed=1
#> unknown ca|unknown ca
#> Success!
#> certificate revoked|certificate revoked
#> let in, resumed=0|let in, resumed=0
#> Success!
#> unknown ca|unknown ca
