# Servers keep their addresses, SRV targets and maintenance across a restart while DNS fails.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
zone 1 2 cut; nameserver
cat >sections <<'X'
resolvers r
  nameserver n 127.0.0.1:5353
  timeout resolve 30ms
  hold other 1h
  hold timeout 1h
listen w
  bind 127.0.0.1:8002
  load-server-state-from-file global
  http-request do-resolve(txn.a,r,ipv4) str(p8.test)
  http-request return content-type t lf-string "<%[var(txn.a)]>\n"
  default-server resolvers r init-addr last,none resolve-prefer ipv4
  server plain p9.test:9000
  server-template s 4 _app._tcp.test
X
addresses() { api show servers state w | awk '$5 ~ /^127/ { print substr($5, 9) ($7 % 2 ? "m" : "") }' | xargs; }
serve <sections
until_true is '9 2 1' addresses
zone 1 3 4; until_true is '9 1 4 3' addresses
api set server w/s3 state maint
api show servers state >saved
zone fail; again 'server-state-file saved' <sections
until_true eval "api show resolvers | grep -qE 'other: +[0-9]{2}'"
addresses; text 8002
zone 4 1 5; until_true is '9 5 1 4m' addresses
text 8002
# The targets of another SRV name are not kept.
zone fail; sed -i s/_app/_other/ sections; again 'server-state-file saved' <sections
until_true is 9 addresses
#> 9 1 4m 3
#> <>
#> <127.0.1.8>
