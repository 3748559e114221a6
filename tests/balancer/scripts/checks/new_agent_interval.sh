# Without agent-inter an agent has 2 s to respond, whatever inter says.
# RealTime: it compares a delay with a timeout
# shellcheck shell=bash
socat TCP-LISTEN:9000,fork SYSTEM:'sleep 0.7; echo down' &
until_true eval 'ss -Hltn | grep -q :9000'
serve <<'C'
backend b
  server s 127.0.0.1:8001 check inter 500 agent-check agent-port 9000
C
state() { api show stat | grep ^b,s, | cut -d, -f18; }
for _ in $(seq 60); do state | grep -q agent && break; sleep 0.05; done; state
#> DOWN (agent)
