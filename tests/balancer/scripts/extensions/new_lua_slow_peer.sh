# Without settimeout, a read outlasts the 5 s that a connect may take.
# RealTime: the peer pauses for more than 5 s
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.lua <<'X'
core.register_service("slow", "tcp", function(applet) applet:send("not ") core.msleep(5300) applet:send("cut\n") end)
core.register_action("read", {"http-req"}, function(t)
  local socket = core.tcp()
  socket:connect("127.0.0.1", 8003)
  t:done {body = socket:receive("*l")}
end)
X
serve 'tune.lua.bool-sample-conversion normal\nlua-load a.lua' <<'X'
frontend f
  bind 127.0.0.1:8002
  http-request lua.read
frontend slow
  mode tcp
  bind 127.0.0.1:8003
  tcp-request content use-service lua.slow
X
show 8002/
#> not cut [200 0]
