# While the control thread is busy, scripts read at once, and one that makes a change holds up no other client.
# Needs: liblua5.4-0
# Unconfined: its Lua script writes files.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
mkfifo gate
cat >check.lua <<'X'
core.register_converters("block", function(text)
  if os.rename("armed", "blocked") then io.open("gate"):close() end
  return text
end)
X
cat >a.lua <<'X'
core.register_action("read", {"http-req"}, function(t)
  local b = core.backends.b
  t:done {body = table.concat({b.servers.s:get_stats().svname, b:get_stats().svname, core.get_info().Nbthread,
    b.stktable:lookup("k").gpc0, (next(b.stktable:dump()))}, " ")}
end)
core.register_action("change", {"http-req"}, function(t)
  io.open("changing", "w"):close()
  core.backends.b.servers.s:set_weight("5")
  t:done {body = core.backends.b.servers.s:get_weight()}
end)
core.register_fetches("change", function() core.backends.b.servers.s:set_maxconn(6) return "posted" end)
X
serve 'lua-load check.lua\nlua-load-per-thread a.lua' <<'X'
listen b
  bind 127.0.0.1:8002
  stick-table type string size 9 store gpc0
  http-request track-sc0 str(k)
  http-request lua.read if { path /read }
  http-request lua.change if { path /change }
  http-request return content-type text/plain lf-string "%[lua.change]"
  option httpchk
  http-check send hdr a "%[str(b),lua.block]"
  server s 127.0.0.1:8001 check inter 50ms
X
touch armed; until_true test -e blocked
show 8002/change >changed & client=$!
until_true test -e changing
show 8002/read
show 8002/fetch
: >gate; wait $client; cat changed
until_true eval 'api show stat | grep -q "^b,s,0,0,0,0,6,"'
#> s BACKEND 1 0 k [200 0]
#> posted [200 0]
#> 5 [200 0]
