# An agent gets headers and form fields as strings (type 8), and the body as binary (9).
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >spoe.conf <<'X'
[e]
spoe-agent a
  messages m
  timeout processing 30s
  use-backend agents
spoe-message m
  args a=req.hdrs b=req.body_param(k) c=req.body d=req.hdrs_bin
  event on-frontend-http-request
X
PYTHONPATH=$examples/spoe:$0/extensions python3 -c 'import agent
agent.Frame.value = lambda frame: (frame.read(1)[0], frame.text())[0]
import faulty_agent' 9001 2>/dev/null & listens 9001
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  option http-buffer-request
  filter spoe engine e config spoe.conf
  http-request return content-type text/plain lf-string %[var(txn.a.m)]
backend agents
  mode spop
  server a 127.0.0.1:9001
X
show 8002/ -d k=v
#> [8, 8, 9, 9] [200 0]
