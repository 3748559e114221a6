# A burst that finds no open connection does not wait in one line at an agent that works frame by frame.
# RealTime: it waits for timeouts
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
printf '%s\n' 'spoe-agent a' 'messages m' 'timeout processing 1500ms' 'use-backend agents' \
  'spoe-message m' 'args path=path' 'event on-frontend-http-request' >spoe.conf
PYTHONPATH=$examples/spoe python3 -c 'from agent import *
import time
class Slow(Agent):
    def send(self, *frame):
        time.sleep(0.2)
        super().send(*frame)
Server(("127.0.0.1", 9001), Slow).serve_forever()' 2>/dev/null & listens 9001
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  filter spoe config spoe.conf
  http-request deny if { var(txn.a.verdict) -m str deny }
  http-request return status 200
backend agents
  mode spop
  server a 127.0.0.1:9001
X
get -Z --parallel-immediate -o /dev/null -w '%{http_code}\n' '127.0.0.1:8002/.[1-16]' 2>/dev/null | sorted | uniq
#> 403
