# The lifetime and the cache of sessions, and root certificates in a chain.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca rsa /CN=ca; certificate site rsa /CN=site -CA ca.pem -CAkey ca.pem; openssl x509 -in ca.pem >>site.pem
start() {
  rm -f sock
  serve "$1" <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt site.pem
C
}
client() { openssl s_client -tls1_2 -connect "127.0.0.1:$1" "${@:2}" </dev/null 2>/dev/null; }
counts() {
  echo "$(client 8443 -no_ticket -reconnect | grep -c ^Reused) resumed, $(client 8443 | grep -c '^ [0-9] s:') sent"
}
start '  tune.ssl.lifetime 60\n  tune.ssl.cachesize 0\n  ssl-skip-self-issued-ca'
client 8443 | grep -o 'lifetime hint.*'; counts; finish
start '  tune.ssl.lifetime 10m\n  tune.ssl.cachesize 100'
client 8443 | grep -o 'lifetime hint.*'; counts; finish
#> lifetime hint: 60 (seconds)
#> 0 resumed, 1 sent
#> lifetime hint: 600 (seconds)
#> 5 resumed, 2 sent
