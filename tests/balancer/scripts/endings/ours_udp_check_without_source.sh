# A source address that the machine lacks gives the same errno as a lack of ports, and must still fail the check.
# shellcheck shell=bash
serve <<'C'
udp-lb u
  dgram-bind 127.0.0.1:8002
  source 192.0.2.9
  option udp-check
  server s 127.0.0.1:9000 check inter 50ms
C
until_true eval 'api show stat | grep -q "^u,s,.*,DOWN,"'
grep -c 'no free ports' log
finish
#> 0
