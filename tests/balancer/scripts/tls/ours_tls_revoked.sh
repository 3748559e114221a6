# A revoked client does not get in by resuming its session, although the ticket keys stay the same over a restart.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; signed site /CN=site ca; signed leaver /CN=leaver ca
printf '%s\n' '[ca]' default_ca=c '[c]' database=index certificate=ca.pem private_key=ca.pem default_md=sha256 \
  default_crl_days=9 >ca.cnf
: >index; openssl ca -config ca.cnf -gencrl -out crl.pem 2>/dev/null
for _ in 1 2 3; do openssl rand -base64 80 | tr -d '\n'; echo; done >keys
start() {
  rm -f sock
  serve <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem ca-file ca.pem crl-file crl.pem verify required tls-ticket-keys keys
  http-request return status 200 content-type text/plain lf-string "let in, resumed=%[ssl_fc_is_resumed]\n"
C
}
come() {
  printf 'GET / HTTP/1.0\r\n\r\n' | openssl s_client -quiet -connect 127.0.0.1:8443 -cert leaver.pem "$@" 2>&1 |
    grep -Eo 'let in.*|certificate revoked' | head -1
}
start; come -tls1_2 -sess_out s12; come -tls1_3 -sess_out s13; finish
start; come -tls1_2 -sess_in s12; come -tls1_3 -sess_in s13; finish
openssl ca -config ca.cnf -revoke leaver.pem 2>/dev/null; openssl ca -config ca.cnf -gencrl -out crl.pem 2>/dev/null
start; come -tls1_2 -sess_in s12; come -tls1_3 -sess_in s13; finish
#> let in, resumed=0
#> let in, resumed=0
#> let in, resumed=1
#> let in, resumed=1
#> certificate revoked
#> certificate revoked
