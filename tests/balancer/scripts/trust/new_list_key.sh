# A line of a crt-list may name the file of its key.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site; openssl x509 -in site.pem -out site.crt
echo 'site.crt [key key] site.test' >list
serve <<<$'frontend f\n  bind 127.0.0.1:8443 ssl crt-list list'
hello
#> CN=site ECDSA
