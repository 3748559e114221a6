# core.httpclient with odd responses, each sent whole and byte by byte. A command ends when its client leaves.
# Needs: liblua5.4-0
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.lua <<'X'
local ok, chunked = "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
local responses = {
  "HTTP/1.1 103 Hints\r\nA: 0\r\n\r\n" .. ok .. "A: 1\r\nContent-Length: 2\r\n\r\nabc",
  chunked .. "02;x=y\r\nab\r\n1\r\nc\r\n0\r\nT: 1\r\n\r\n",
  "HTTP/1.0 404\r\nA: x\r\n y\r\n\r\nuntil the end",
  ok .. "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
  ok .. "Content-Length: 9\r\n\r\nshort",
  ok .. "no colon\r\n\r\n",
  chunked .. "2junk\r\nab\r\n0\r\n\r\n",
  chunked .. "2\r\nab\r\n",
}
core.register_service("raw", "tcp", function(applet)
  local number, step = applet:getline():match("/(%d+)/(%d+)")
  local text = responses[tonumber(number)]
  for at = 1, #text, tonumber(step) do applet:send(text:sub(at, at + step - 1)); core.yield() end
end)
core.register_cli({"ask"}, "", function(applet, _, step)
  for i in ipairs(responses) do
    local r = core.httpclient():get {url = ("http://127.0.0.1:8002/%d/%d"):format(i, step)}
    local a = (r.headers.a or {[0] = "-"})[0]:gsub(" +", "+")
    applet:send(r.status == 502 and "502;" or ("%d %s %s;"):format(r.status, a, r.body))
  end
end)
core.register_cli({"hold"}, "", function()
  local socket = core.tcp()
  socket:connect("127.0.0.1", 8003)
  core.sleep(1000)
end)
X
serve '  lua-load a.lua' <<'X'
frontend held
  bind 127.0.0.1:8003
  timeout client 1h
frontend raw
  mode tcp
  bind 127.0.0.1:8002
  tcp-request content use-service lua.raw
X
{ api ask 999; api ask 1; } | uniq
idle; socat -t 100 - ./sock <<<hold & client=$!
until_true eval 'api show info | grep -qx "CurrConns: 1"'
kill $client; idle; echo ended
#> 200 1 ab;200 - abc;404 x+y until the end;502;502;502;502;502;
#> ended
