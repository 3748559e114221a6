# DH parameters, the lifetime and the cache of sessions, and root certificates in a chain.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca rsa /CN=ca; certificate site rsa /CN=site -CA ca.pem -CAkey ca.pem; openssl x509 -in ca.pem >>site.pem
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
client() { openssl s_client -tls1_2 -connect "127.0.0.1:$1" "${@:2}" </dev/null 2>/dev/null; }
dh() { client "$1" -cipher DHE-RSA-AES128-GCM-SHA256 | grep -o 'DH, .*'; }
counts() {
  echo "$(client 8443 -no_ticket -reconnect | grep -c ^Reused) resumed, $(client 8443 | grep -c '^ [0-9] s:') sent"
}
start '  ssl-dh-param-file dh4096\n  tune.ssl.lifetime 60\n  tune.ssl.cachesize 0\n  ssl-skip-self-issued-ca'
dh 8443; dh 8444; client 8443 | grep -o 'lifetime hint.*'; counts; finish
start '  tune.ssl.default-dh-param 2048\n  tune.ssl.lifetime 10m\n  tune.ssl.cachesize 100'
dh 8445; dh 8444; client 8443 | grep -o 'lifetime hint.*'; counts; finish
start ''
dh 8443 || echo "no DHE"; dh 8444; finish
#> DH, 4096 bits
#> DH, 3072 bits
#> lifetime hint: 60 (seconds)
#> 0 resumed, 1 sent
#> DH, 2048 bits
#> DH, 3072 bits
#> lifetime hint: 600 (seconds)
#> 5 resumed, 2 sent
#> no DHE
#> DH, 3072 bits
