# Calls that work in HAProxy raise no error, which would skip the refusal. A script's own error still does.
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.lua <<'X'
local function ask(request) return core.httpclient():get(request).status end
local refused = {
  function() return ask {url = "http://127.0.0.1:8001/?user=a b"} == 400 end,
  function() return ask {url = "HTTP://me:word@127.0.0.1:8001/"} == 200 end,
  function() return ask {url = "http://127.0.0.1:8001/", headers = {a = {"from a file\n"}, b = {true}}} == 200 end,
  function() return ask {url = "http://127.0.0.1:70000/"} == 503 end,
  function() return core.tcp():connect("tcp@127.0.0.1:8001") end,
  function() return select(2, Regex.new("^admin", false)):exec("Admin") and not Regex.new("[", true) end,
  function() return select(2, select(2, Regex.new(("(.)"):rep(12), true)):match("abcdefghijkl"))[13] == "l" end,
  function(t) return t.req:get_in_len() > 30 and t.res:input() == 0 and t.req:may_recv() and not t.req:is_full() end,
  function(t) return t.c:word("a b", 4 / 2, " ") == "b" and t.f:req_hdr("host", true) end,
  function(t) return t.http:req_set_path(("/"):rep(40000)) == false end,
  function(t) return #t.c:sha1(("x"):rep(5000000)) == 20 end,
  function(t) return t:reply {headers = "none"}.status == 200 and not core.match_addr(nil, nil) end,
  function() return core.frontends.f.stktable:lookup("127.0.0.1").gpt == 0 end,
  function() return core.frontends.f.stktable:dump {{"conn_cur", "gt", 0}} == nil end,
  function() local s = core.backends.b.servers return next(s.s:get_trackers()) and s.t:tracking():get_rid() end,
  function() core.wait(1) table, pairs = "a script's", "own globals" return core.concat():dump() == "" end,
}
local passed = {
  function() error("its own") end,
  function() error("at its caller", 2) end,
  function(t) t.f:no_such_fetch() end,
  function(t) t.req:dup() end,
  function(t) t.http:req_set_header("a", nil) end,
  function() core.tokenize(nil, ",") end,
}
core.register_action("refused", {"http-req"}, function(t)
  if refused[t.f:urlp_val("n")](t) then return act.DENY end
end)
core.register_action("passed", {"http-req"}, function(t) return passed[t.f:urlp_val("n")](t) end)
core.register_action("last", {"http-req", "http-after-res"}, function() return act.CONTINUE, act.DENY end)
core.register_fetches("verdict", function() core.yield() core.done("bad") end)
core.register_action("mode", {"tcp-req"}, function(t)
  if t.http then t.http:req_get_headers() end
  return act.DENY
end)
X
serve 'tune.lua.bool-sample-conversion normal\nlua-load a.lua' <<'X'
frontend f
  bind 127.0.0.1:8002
  stick-table type ip size 9 store gpt(2)
  http-request track-sc0 src
  http-request lua.refused if { path /refused }
  http-request lua.passed if { path /passed }
  http-request lua.last if { path /last }
  http-request deny if { path /fetch } { lua.verdict -m str bad }
  http-request set-var(txn.late) bool(1) if { path /late }
  http-after-response lua.last if { var(txn.late) -m found } { status 200 }
  http-request return
listen b
  mode tcp
  bind 127.0.0.1:8003
  tcp-request content lua.mode
  server s 127.0.0.1:8001 check inter 1h
  server t 127.0.0.1:8001 track s
X
for path in 'refused?n=[1-16]' 'passed?n=[1-6]' last fetch late; do statuses "8002/$path"; done
statuses 8003/
#> 16 403
#> 6 200
#> 1 403
#> 1 403
#> 1 500
#> 1 000
