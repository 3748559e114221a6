# Requests of all threads wait in the agents' queue in their order, also for an agent with one worker.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
one_message
agent alone
serve 'nbthread 4' <<'X'
frontend f
  bind 127.0.0.1:8002
  filter spoe config spoe.conf
  http-request deny if { var(txn.a.verdict) -m found }
  http-request return
backend agents
  mode spop
  server a 127.0.0.1:9001 maxconn 1 pool-purge-delay 1h
X
touch hold
clients=()
for i in {0..11}; do
  code "8002/$i" >"status$i" & clients+=($!)
  until_true test -s seen
  until_true is "$i" counter agents BACKEND qcur | grep . && exit

  # The queue tells arrivals apart by the millisecond.
  sleep 0.02
done
rm hold; wait "${clients[@]}"
xargs <seen; grep -h . status* | uniq -c
#> m(/0) m(/1) m(/2) m(/3) m(/4) m(/5) m(/6) m(/7) m(/8) m(/9) m(/10) m(/11)
#>      12 403
