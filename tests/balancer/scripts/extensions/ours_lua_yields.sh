# A reply holds although the script's turn ends while the reply is written. What a script has set outlasts a wait.
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.lua <<'X'
-- Each request has some instructions more, so the end of the turn falls on each part of txn:done.
core.register_action("refuse", {"http-req"}, function(t)
  local steps = t.f:urlp_val("n")
  for _ = 1, 600 do end
  local _ = ("x"):rep(3000000)
  for _ = 1, steps do end
  t:done {status = 401, headers = {a = {"1", "2"}, b = {"3"}}}
end)
core.register_action("rename", {"http-req"}, function(t) t.http:req_set_path("/caf\xc3\xa9") core.yield() end)
core.register_fetches("mark", function(t) t.http:req_set_header("mark", "kept") return 1 end)
X
serve "${MORE_GLOBAL:-tune.lua.forced-yield 500}\nlua-load a.lua" <<'X'
frontend f
  bind 127.0.0.1:8002
  http-request lua.refuse if { path /refuse }
  http-request set-header other "%[url,hex,hex]" if { lua.mark -m found }
  http-request lua.rename
  http-request return content-type text/plain lf-string "%[path,hex] %[req.hdr(mark)]"
X
statuses '8002/refuse?n=[1-500:10]'
show 8002/
show 8002/ --http2-prior-knowledge
#> 50 401
#> 2F636166C3A9 kept [200 0]
#> 2F636166C3A9 kept [200 0]
