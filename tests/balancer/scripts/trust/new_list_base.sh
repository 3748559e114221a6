# crt-base also holds for a line of a crt-list that names its key.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
mkdir d; certificate site ec /CN=site; openssl x509 -in site.pem >d/x.crt; echo "x.crt [key $PWD/key]" >list
serve "  crt-base $PWD/d" <<<$'frontend f\n  bind 127.0.0.1:8443 ssl crt-list list'; hello
#> CN=site ECDSA
