# maxconn does not lower the limit of descriptors. Where that limit is hardly enough, pipes and idle connections use
# what is spare, and give it back as the clients come. The table of limits has more such cases.
# shellcheck shell=bash
ulimit -Sn 1024; ulimit -Hn 5000
serve '  maxconn 100' </dev/null
awk '/open files/ { print $4 }' "/proc/$!/limits"
finish

# An external check gets the limit that maxconn asks for, as from HAProxy.
rm -f sock
printf '#!/bin/sh\necho $$ >probing; exec /bin/sleep 60\n' >probe; chmod +x probe
serve '  maxconn 1000\n  external-check\n  insecure-fork-wanted' <<X
backend b
  option external-check
  external-check command $PWD/probe
  server s 127.0.0.1:8003 check inter 60s
X
thousands() { awk '/open files/ { print int($4 / 1000) }' "/proc/$(cat probing)/limits"; }
lowered() { [ -s probing ] && [ "$(thousands)" != 5 ]; }
until_true lowered; echo "check: $(thousands) thousand"
kill "$(cat probing)"; finish

# Idle connections of HTTP/2 go too.
rm -f sock
serve '  maxconn 1000\n  ulimit-n 200' <<'X'
listen l
  bind 127.0.0.1:8002
  server s 127.0.0.1:8003 proto h2 pool-purge-delay 1h
frontend behind
  bind 127.0.0.1:8003 proto h2
  http-request return content-type text/plain string "behind\n"
X
kept() { [ "$(ss -Htn state established dport 8003 | wc -l)" = "$1" ]; }
get 127.0.0.1:8002; until_true kept 1
(
  # shellcheck disable=SC2034
  for _ in $(seq 160); do exec {client}<>/dev/tcp/127.0.0.1/8002; done
  until_true kept 0; get 127.0.0.1:8002
)
finish
PYTHONPATH=$0/../conformance python3 -B - <<'X'
import os
from limits.cases import Case
from limits.table import observe
for n, case in enumerate([Case("hard limit", "download", 1), Case("hard limit", "slow", 32)]):
    seen = observe([os.environ["HAPROXY"]], case, 9000 + 2 * n)
    seen.pop("order", None)  # It depends on time. AdmissionTests has it.
    print(case.transfer, seen)
X
#> 5000
#> check: 2 thousand
#> behind
#> behind
#> download {'served': 'all', 'checks': 'arrive', 'beyond the limit': '0', 'whole': 'all'}
#> slow {'served': 'all', 'checks': 'arrive', 'beyond the limit': '0', 'whole': 'all'}
