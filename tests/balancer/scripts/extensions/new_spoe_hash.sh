# 'balance hash' chooses an agent by a variable of the parent stream.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
printf '[e]\nspoe-agent a\ngroups g\ntimeout processing 30s\nuse-backend agents
spoe-message m\nargs do=path\nspoe-group g\nmessages m\n' >spoe.conf
agent 9001
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  filter spoe engine e config spoe.conf
  http-request set-var(txn.key) path
  http-request send-spoe-group e g
  http-request return content-type text/plain lf-string "%[var(txn.a.m)] <%[var(ptxn.key)]>\n"
backend agents
  mode spop
  balance hash var(ptxn.key)
  server a 127.0.0.1:9001
  server b 127.0.0.1:9001
X
get 127.0.0.1:8002/{a,a,a,a,a,b} | uniq
api show stat agents 4 -1 | cut -d, -f2,8 | xargs
#> [b'/a'] <>
#> [b'/b'] <>
#> svname,stot a,5 b,1
