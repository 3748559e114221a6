# The curves of a crt-list's first line do not count for other lines.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate one rsa /CN=one; certificate two ec /CN=two
printf 'one.pem [curves secp384r1] one.test\ntwo.pem two.test\n' >list
serve <<<$'frontend f\n  bind 127.0.0.1:8443 ssl crt-list list'
hello -servername two.test -groups X25519:P-256; hello -servername two.test -tls1_2
#> CN=two ECDSA
#> CN=two ECDSA
