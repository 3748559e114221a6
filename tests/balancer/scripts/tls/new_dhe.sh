# DH parameters: a certificate's own, the global file's, a standard group, or none.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate site rsa /CN=site
for bits in 3072 4096; do openssl genpkey -genparam -algorithm DH -pkeyopt group:ffdhe$bits -out dh$bits; done
cat site.pem dh3072 >own.pem
openssl req -x509 -newkey rsa:3072 -nodes -subj /CN=large -keyout key -out large.pem 2>/dev/null; cat key >>large.pem
start() {
  rm -f sock
  serve "$1" <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem
  bind 127.0.0.1:8444 ssl crt own.pem
  bind 127.0.0.1:8445 ssl crt large.pem
C
}
dh() {
  openssl s_client -tls1_2 -connect "127.0.0.1:$1" -cipher DHE-RSA-AES128-GCM-SHA256 </dev/null 2>/dev/null |
    grep -o 'DH, .*'
}
start '  ssl-dh-param-file dh4096'
dh 8443; dh 8444; finish
start '  tune.ssl.default-dh-param 2048'
dh 8445; dh 8444; finish
start ''
dh 8443 || echo "no DHE"; dh 8444; finish
#> DH, 4096 bits
#> DH, 3072 bits
#> DH, 2048 bits
#> DH, 3072 bits
#> no DHE
#> DH, 3072 bits
