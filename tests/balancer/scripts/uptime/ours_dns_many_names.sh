# 5000 names resolve with dnsmasq, no socket overflows, and no server goes down while dnsmasq is away.
# RealTime: a stalled nameserver drops queries.
# Needs: dnsmasq-base
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
dnsmasq -k -C /dev/null -p 5353 -a 127.0.0.1 -z -R -h --pid-file --local=/test/ -A /test/127.0.1.1 & dns=$!
until_true eval 'ss -Hlun | grep -q :5353'
serve <<X
resolvers r
  nameserver n 127.0.0.1:5353
backend b
$(seq 5000 | sed 's/.*/server s& app&.test:80 resolvers r init-addr none/')
X
ready() { api show servers state b | grep -c ' 127.0.1.1 2 0 '; }
until_true is 5000 ready
sleep 2
awk 'NR > 1 { drops += $NF } END { print drops, "dropped" }' /proc/net/udp
kill -STOP $dns; sleep 5; kill -CONT $dns; sleep 2
ready; grep -c 'going DOWN' log
#> 0 dropped
#> 5000
#> 0
