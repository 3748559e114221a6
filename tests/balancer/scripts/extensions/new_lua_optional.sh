# A script reaches its fallback for an optional function or module, and its own mistakes do not end the request.
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
mkdir 5.3; echo 'return {}' >5.3/old.lua
cat >a.lua <<'X'
local mistakes = {
  function() core.tcp().close() end,
  function() core.tcp().settimeout(1, 1) end,
  function() core.frontends.f.get_stats() end,
  function() core.backends.f.servers.s.get_addr() end,
  function() core.concat().dump() end,
  function(t) t:reply().set_body("a") end,
}
local options = {
  function() assert(not pcall(require, "old")) end,
  function() assert(not pcall(function() return require "absent" end)) end,
  function() if core.get_patref then pcall(core.get_patref, "none") end end,
  function() if core.backends.f.get_mailers then core.backends.f:get_mailers() end end,
  function() if CertCache and CertCache.set then pcall(CertCache.set, {}) end end,
  function(t) if t.c.wt6 then t.c:wt6("a") end end,
  function(t) t.http:req_set_header("x-claim-cognito:groups", "staff") end,
}
core.register_action("mistake", {"http-req"}, function(t) mistakes[t.f:urlp_val("n")](t) end)
core.register_action("caught", {"http-req"}, function(t) pcall(mistakes[t.f:urlp_val("n")], t) return act.DENY end)
core.register_action("option", {"http-req"}, function(t) options[t.f:urlp_val("n")](t) t:set_var("txn.done", 1) end)

local jobs, results = core.queue(), core.queue()
core.register_task(function() while true do results:push(jobs:pop_wait() * 2) end end)
core.register_action("queue", {"http-req"}, function(t)
  jobs:push(1)
  jobs:push(2)
  t:done {body = ("%d %d %d %s"):format(results:pop_wait(), results:pop_wait(), results:size(), results:pop())}
end)
X
serve 'lua-prepend-path 5.4/?.lua\n  lua-load a.lua' <<'X'
listen f
  bind 127.0.0.1:8002
  http-request lua.mistake if { path /mistake }
  http-request lua.caught if { path /caught }
  http-request lua.option if { path /option }
  http-request deny if { path /option } !{ var(txn.done) -m found }
  http-request lua.queue if { path /queue }
  server s 127.0.0.1:8001
X
for path in 'option?n=[1-7]' {mistake,caught}'?n=[1-6]'; do
  echo "${path%\?*}: $(statuses "8002/$path")"
done
show 8002/queue
#> option: 7 200
#> mistake: 6 200
#> caught: 6 403
#> 2 4 0 nil [200 0]
