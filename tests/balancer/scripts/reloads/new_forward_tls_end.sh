# log-forward closes when a TLS sender says close_notify right after its last message.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site
serve <<<$'log-forward f\n  bind 127.0.0.1:8443 ssl crt site.pem\n  log stdout format raw local0'
echo '<14>1 - - - - - - last' | timeout 3 socat - SSL:127.0.0.1:8443,verify=0,cork; echo "status $?"
finish; cat lines
#> status 0
#> last
