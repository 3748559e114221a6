# Pebble, the test CA of Let's Encrypt, wants an external account, refuses 30 % of the nonces, and asks for a renewal.
# shellcheck shell=bash
# shellcheck source=../acme_lib.sh
. "$0/acme_lib.sh"
echo kid-1 >eab.id; openssl rand -base64 32 | tr '+/' '-_' | tr -d = >eab.key
cat >pebble.json <<C
{"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000", "httpPort": 8080,
  "certificate": "server.pem", "privateKey": "server.pem", "retryAfter": {"authz": 1, "order": 1},
  "externalAccountBindingRequired": true, "externalAccountMACKeys": {"kid-1": "$(cat eab.key)"},
  "profiles": {"default": {"validityPeriod": 7776000}, "short": {"validityPeriod": 518400}}}}
C
echo '127.0.0.1 app.test' >hosts; mount --bind hosts /etc/hosts
NEWEST_PROGRAM="$BUOY_ORIGINALS/usr/bin/pebble" PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=30 PEBBLE_AUTHZREUSE=0 \
  "$0/../../tools/newest.sh" -config pebble.json -strict >pebble.log 2>&1 &
until_true listens 14000
issued() { served -issuer | grep -q Pebble; }
renewed() { issued && [ "$(served -serial)" != "$first" ]; }
orders() { echo "$(grep -c 'Added order' pebble.log) orders"; }

configure https://127.0.0.1:14000/dir
start; until_true grep -q 'tried again' log; grep -o 'an account.*' log
configure https://127.0.0.1:14000/dir '  eab-key-id eab.id\n  eab-mac-key eab.key\n  profile short'
reload; until_true issued; until_true is Scheduled; first=$(served -serial)
served -checkend $((5 * 86400)) >/dev/null && ! served -checkend $((6 * 86400)) >/dev/null && echo "for six days"
reload; until_true grep -q renewal: own.account.key.state; renewed || orders

# What the CA has said counts for six hours, so it is forgotten here.
stop; rm own.account.key.state
python3 -c 'import json, sys; print(json.dumps({"Certificate": sys.stdin.read(), "ARIResponse": json.dumps(
  {"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}})}))' < <(openssl x509 -in app.pem) |
  get --cacert ca.pem --data-binary @- https://127.0.0.1:15000/set-renewal-info/
start; until_true renewed; orders; grep -ci 'is a replacement of' pebble.log
stop
#> an account: ACME server policy requires newAccount requests must include a value for the 'externalAccountBinding' field (status 403). It is tried again in 1 min.
#> for six days
#> 1 orders
#> 2 orders
#> 1
