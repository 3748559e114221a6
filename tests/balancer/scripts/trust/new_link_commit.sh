# A committed certificate also counts for log-forward and peers.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=old; certificate next ec /CN=new
serve '  localpeer a' <<C
log-forward f
  bind 127.0.0.1:8443 ssl crt site.pem
  log stdout local0
peers p
  bind 127.0.0.1:8444 ssl crt site.pem
  server a
  table t type ip size 10
C
api "set ssl cert site.pem <<"$'\n'"$(cat next.pem)"$'\n'; api commit ssl cert site.pem | tail -1
hello; hello -connect 127.0.0.1:8444
#> Transaction created for certificate site.pem!
#> Success!
#> CN=new ECDSA
#> CN=new ECDSA
