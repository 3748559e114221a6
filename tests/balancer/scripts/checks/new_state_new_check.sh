# A check or an agent that is added to a server runs, although the state file was written without it.
# shellcheck shell=bash
socat TCP-LISTEN:9000,fork SYSTEM:'echo down' &
run() {
  serve "server-state-file $PWD/saved" <<C
backend b
  load-server-state-from-file global
  server checked 127.0.0.1:1 $1
  server asked 127.0.0.1:8001 $2
C
}
states() { api show stat | grep '^b,[a-z]' | cut -d, -f2,18; }
all_down() { ! states | grep -qv DOWN; }
echo 1 >saved; run "" ""; api show servers state >saved; finish; rm -f sock
run "check inter 100" "agent-check agent-port 9000 agent-inter 500"
until_true all_down; states
#> checked,DOWN
#> asked,DOWN (agent)
