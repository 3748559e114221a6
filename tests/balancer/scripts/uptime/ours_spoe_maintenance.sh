# A request in the queue of the agents is told at once when the last one goes into maintenance.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/uptime/lib.bash"
one_message
agent alone
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  filter spoe config spoe.conf
  http-request deny deny_status 503 unless { var(txn.a.verdict) -m found }
  http-request return
backend agents
  mode spop
  server a 127.0.0.1:9001 maxconn 1
X
touch hold
code 8002/first >first & until_true test -s seen
code 8002/second >second & until_true is 1 counter agents BACKEND qcur
api disable server agents/a
wait $!; grep . second
#> 503
