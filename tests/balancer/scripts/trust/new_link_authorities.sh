# A CA that a commit has removed lets no sender into log-forward.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
for n in ca next; do certificate $n ec /CN=$n -addext basicConstraints=critical,CA:true; signed by_$n /CN=c $n; done
certificate site ec /CN=site
serve <<C
frontend web
  bind 127.0.0.1:8444 ssl crt site.pem verify required ca-file ca.pem
log-forward f
  bind 127.0.0.1:8443 ssl crt site.pem verify required ca-file ca.pem
  log stdout format raw local0
C
api "set ssl ca-file ca.pem <<"$'\n'"$(openssl x509 -in next.pem)"$'\n'; api commit ssl ca-file ca.pem | tail -1
for n in ca next; do
  echo "<14>1 - - - - - - $n" | timeout 1 socat - "SSL:127.0.0.1:8443,verify=0,cert=by_$n.pem"
done
until_true test -s lines; cat lines
#> transaction created for CA ca.pem!
#> Success!
#> next
