# A service keeps its client's connection, also in a process that has never connected to a server.
# Needs: liblua5.4-0
# shellcheck shell=bash
echo 'core.register_service("s", "http", function(a) a:set_status(200) a:start_response() a:send("hi ") end)' >a.lua
serve '  tune.lua.bool-sample-conversion normal\n  lua-load a.lua' <<'X'
frontend f
  bind 127.0.0.1:8002
  http-request use-service lua.s
X
curl -s -m 30 -w '%{num_connects}\n' 127.0.0.1:8002/{a,b}
finish
#> hi 1
#> hi 0
