# A socket can send after its peer has closed its own direction. A service sees the length of a chunked body.
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.lua <<'X'
core.register_action("respond", {"http-req"}, function()
  local socket = core.tcp()
  socket:connect("127.0.0.1", 8003)
  socket:send(socket:receive("*a"):upper())
  socket:close()
end)
core.register_service("length", "http", function(applet)
  applet:set_status(200) applet:add_header("length", applet.length) applet:start_response()
end)
X
serve 'tune.lua.bool-sample-conversion normal\nlua-load a.lua' <<'X'
frontend f
  bind 127.0.0.1:8002
  option http-buffer-request
  http-request lua.respond if METH_GET
  http-request use-service lua.length
X
socat -t 30 TCP-LISTEN:8003,bind=127.0.0.1 - <<<challenge & peer=$!
listens 8003; get 127.0.0.1:8002; wait $peer
get -i -H 'Transfer-Encoding: chunked' -d 12345 127.0.0.1:8002 | tr -d '\r' | grep ^length
#> CHALLENGE
#> length: 5
