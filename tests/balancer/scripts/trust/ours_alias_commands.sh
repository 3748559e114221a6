# The runtime API knows a certificate by its alias, and by the name that releases gave it.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=old; certificate next ec /CN=new
serve <<<$'crt-store web\n  load crt site.pem alias site\nfrontend f\n  bind 127.0.0.1:8443 ssl crt @web/site'
api show ssl cert
api "set ssl cert @web/site <<"$'\n'"$(cat next.pem)"$'\n'; api commit ssl cert @web/site | tail -1; hello
#> # filename
#> @web/site
#> @web/site.pem
#> Transaction created for certificate @web/site.pem!
#> Success!
#> CN=new ECDSA
