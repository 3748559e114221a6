# A limit, a missing feature or an error of Buoy's own gives 500, also if the script catches it.
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.lua <<'X'
local faults = {
  function() core.get_patref() end,
  function(t) t.c:wt6("a") end,
  function(t) t.f:urlp("a", "&;") end,
  function(t) t.f:fs_debug_str() end,
  function() core.event_sub({"SERVER_CHECK"}, print) end,
  function() core.match_addr({}, {}) end,
  function(t) t:set_var("txn." .. ("n"):rep(999), 1) end,
  function(t) t.http:req_set_path("/a\nb") end,
  (function(kept) return function() kept() end end)(CertCache.set),
  function(t) for _ = 1, 999 do t.http:req_add_header("a", "b") end end,
}
local guards = {
  function(f, t) f(t) end,
  pcall,
  function(f, t) xpcall(f, function() return "hidden" end, t) end,
  function(f, t) coroutine.resume(coroutine.create(f), t) end,
}
local function run(t) guards[t.f:urlp_val("guard")](faults[t.f:urlp_val("n")], t) return "fine" end
core.register_action("run", {"http-req"}, run)
core.register_fetches("run", run)
local function caught() pcall(faults[1]) return "fine" end
core.register_converters("caught", caught)
core.register_action("caught", {"http-res"}, caught)
core.register_service("caught", "http", function(applet) caught() applet:start_response() end)
caught()
core.register_action("module", {"http-req"}, function() require "old" return act.DENY end)
core.register_action("asserted", {"http-req"}, function() assert(CertCache.set) return act.DENY end)
local execute = os.execute
core.register_action("own", {"http-req"}, function(t)
  guards[t.f:urlp_val("guard")](function() error("x", t.f:urlp_val("n")) end)
end)
core.register_action("last", {"http-req"}, function() return act.CONTINUE, act.DENY end)

local replies = {{headers = {a = {"b\r\nc: d"}}}, {headers = {["a:"] = "b"}}, {reason = "a\nb"}, {status = 7}}
core.register_action("reply", {"http-req"}, function(t) pcall(t.done, t, replies[t.f:urlp_val("n")]) end)
core.register_action("unsafe", {"http-req"}, function(t)
  t:done {status = core.httpclient():get {url = "http://127.0.0.1:8001/", headers = {a = {"b\r\nc: d"}}}.status}
end)
X
mkdir 5.3; echo 'return {}' >5.3/old.lua
serve 'lua-prepend-path 5.4/?.lua\n  lua-load a.lua' <<'X'
listen f
  bind 127.0.0.1:8002
  http-request lua.run if { path /action }
  http-request deny if { path /fetch } { lua.run -m str bad }
  http-request deny if { path /converter } { path,lua.caught -m str bad }
  http-request use-service lua.caught if { path /service }
  http-request lua.module if { path /module }
  http-request lua.asserted if { path /asserted }
  http-request lua.own if { path /own }
  http-request lua.last if { path /last }
  http-request lua.reply if { path /reply }
  http-request lua.unsafe if { path /unsafe }
  http-request return unless { path /response }
  http-response lua.caught
  server s 127.0.0.1:8001
X
for path in {action,fetch}'?n=[1-10]&guard=[1-4]' converter response 'reply?n=[1-4]' unsafe service next \
  'own?n=[1-4]&guard=[1-4]' last module asserted; do
  echo "${path%\?*}: $(statuses "8002/$path")"
done
finish
grep -o "the script uses '[a-z._]*'" log
grep -o "the script starts programs" log
grep -om1 "'core.get_patref' is not supported yet from [^ ]*" log | sed 's|/.*/||'
#> action: 40 500
#> fetch: 40 500
#> converter: 1 500
#> response: 1 500
#> reply: 4 500
#> unsafe: 1 400
#> service: 1 500
#> next: 1 200
#> own: 16 200
#> last: 1 403
#> module: 1 500
#> asserted: 1 500
#> the script uses 'core.get_patref'
#> the script starts programs
#> 'core.get_patref' is not supported yet from a.lua:2:
