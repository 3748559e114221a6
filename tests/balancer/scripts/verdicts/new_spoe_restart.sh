# A request outlasts the restart of its agent. The check accepts frames as large as tune.bufsize.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
one_message
serve 'tune.bufsize 65536' <<'X'
frontend f
  bind 127.0.0.1:8002
  filter spoe config spoe.conf
  http-request deny if { var(txn.a.verdict) -m found }
  http-request return
backend agents
  mode spop
  retries 60
  server a 127.0.0.1:9001
backend checked
  mode spop
  option spop-check
  server a 127.0.0.1:9001 check inter 100ms disabled
X
code 8002/ >status & client=$!
until_true eval '! is 0 counter agents a connect'
agent 65000
wait $client; echo "status $(cat status)"
api enable server checked/a
until_true is L7OK counter checked a check_status
#> status 403
