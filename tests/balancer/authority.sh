#!/usr/bin/env bash
# authority.sh ADDRESS [DNS]: Pebble at port 14000 of a lab's host, for which every name has that address. It says "up", and
# at the end of its input what it was asked for. DNS is the IP:PORT of a name server to ask instead.
work="$(mktemp -d)"; trap 'kill $(jobs -p); rm -rf "$work"' EXIT; cd "$work" || exit
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -keyout key -out pem 2>/dev/null
echo '{"pebble": {"listenAddress": ":14000", "certificate": "pem", "privateKey": "key", "httpPort": 80}}' > config
pebble-challtestsrv -defaultIPv4 "$1" -defaultIPv6 '' -http01 '' -https01 '' -tlsalpn01 '' >/dev/null 2>&1 &
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0 pebble -config config -dnsserver "${2:-127.0.0.1:8053}" \
  >log 2>&1 &
until grep -qs Listening log; do kill -0 $! || exit; sleep 0.05; done
echo up; cat >/dev/null
echo "$(grep -c 'accounts in memory' log) accounts, $(grep -c 'Added order' log) orders"
