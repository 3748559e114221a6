# A certificate that OpenSSL will not use is refused at a commit. In a file it causes a warning: releases started.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site; certificate weak rsa /CN=weak -newkey rsa:1024
serve '  ssl-security-level 2' <<<$'frontend f\n  bind 127.0.0.1:8443 ssl crt site.pem'
sed s/site.pem/weak.pem/ haproxy.cfg >other.cfg; "$HAPROXY" -c -f other.cfg 2>&1 | grep -o "too weak"
api "set ssl cert site.pem <<"$'\n'"$(cat weak.pem)"$'\n' >/dev/null
api commit ssl cert site.pem | grep -c Success; hello
#> too weak
#> 0
#> CN=site ECDSA
