# An account key in the directory of the certificates does not spoil the next start.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
mkdir certs; cp server.pem certs; cp server.pem app.pem
configure https://127.0.0.1:9001/directory '  account-key certs/account.key'
echo '  bind 127.0.0.1:8444 ssl crt certs/' >>haproxy.cfg
start; stop; "$HAPROXY" -q -c -f haproxy.cfg; echo "status $?"
#> status 0
