# maxconn does not lower the limit of descriptors. Where that limit is hardly enough, pipes and idle connections use
# what is spare, and give it back as the clients come. The table of limits has more such cases.
# shellcheck shell=bash
ulimit -Sn 1024; ulimit -Hn 5000
serve '  maxconn 100' </dev/null
awk '/open files/ { print $4 }' "/proc/$!/limits"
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
#> download {'served': 'all', 'checks': 'arrive', 'beyond the limit': '0', 'whole': 'all'}
#> slow {'served': 'all', 'checks': 'arrive', 'beyond the limit': '0', 'whole': 'all'}
