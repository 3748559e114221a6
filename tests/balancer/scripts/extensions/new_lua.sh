# Lua's API, as scripts use it.
# Needs: liblua5.4-0 lua-cjson lua-socket
# Unconfined: in a chroot, HAProxy finds no module that a function requires.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
mkdir lib; echo 'return {word = "module"}' >lib/own.lua; echo '/a first' >m.map
cat >a.lua <<'X'
local own, map, argument, events = require "own", Map.new("m.map", Map._beg), ..., {}
local function list(...) local t = table.pack(...) for i = 1, t.n do t[i] = tostring(t[i]) end return table.concat(t, " ") end
core.register_init(function() own.init = core.backends.b.servers.s:get_addr() end)
core.register_task(function(word) core.yield() own.task = word end, "ran")
core.event_sub({"SERVER_DOWN"}, function(type, data) events[1] = type .. " " .. data.reference:get_name() end)
local cases = {
  start = function() return own.word, own.init, own.task, argument, os.getenv("WORD"), core.thread, require("cjson").encode {1} end,
  samples = function(t) return t.f:req_hdr("no"), t.sf:req_hdr("no"), t.f:ssl_fc(), t.f:src(), t.f:method(), t.f:nbsrv("b"),
    t.c:base64("abc"), t.c:field("a,b", 2, ","), t.c:add(1, "2"), t.f:req_hdr("x-two", -1) end,
  variables = function(t) t:set_var("txn.a", 2) t:set_var("txn.b", "b") t:unset_var("txn.b") t:set_priv {7}
    return t:get_var("txn.a"), t:get_var("txn.b"), t:get_priv()[1] end,
  headers = function(t)
    t.http:req_add_header("X-Two", "c") t.http:req_rep_header("x-two", "^a(.*)", "z\\1") t.http:req_del_header("accept")
    t.http:req_set_path("/new") t.http:req_set_query("q") core.yield()
    local h = t.http:req_get_headers()
    return h["x-two"][0], h["x-two"][1], h.accept, t.sf:url(), (pcall(t.http.req_set_header, t.http, "a", "b\r\nc: d")) end,
  map = function() core.set_map("m.map", "/b", "second") return map:lookup("/ab"), map:lookup("/b"), map:lookup("x"), map:slookup("x") end,
  text = function() return table.concat(core.tokenize("a,,b;c,", ",;"), "|"), core.http_date("Sun, 06 Nov 1994 08:49:37 GMT"),
    core.match_addr(core.parse_addr("10.1.0.0/17"), core.parse_addr("10.1.127.3")),
    core.match_addr(core.parse_addr("10.1.0.0/17"), core.parse_addr("10.1.128.3")) end,
  socket = function() local s = core.tcp() s:settimeout(30) s:connect("127.0.0.1", 8003) s:send("one\r\ntwo\n")
    return s:receive("*l"), s:receive(2), s:receive("*a"), core.tcp():connect("127.0.0.1:9") end,
  client = function() local r = core.httpclient():post {url = "http://127.0.0.1:8002/echo?q", body = ("x"):rep(300000)}
    return r.status, r.headers["x-request"][0], #r.body end,
  luasocket = function() return (select(2, require("socket.http").request {url = "http://127.0.0.1:8001/", create = core.tcp})) end,
  table = function() local t = core.frontends.f.stktable return t:lookup("a b").http_req_cnt, t:lookup("no"), t:info().size, (next(t:dump())) end,
  server = function() local s = core.backends.b.servers.s s:set_weight("7") s:set_maint()
    while not events[1] do core.msleep(1) end
    local status = s:get_stats().status s:set_ready()
    return s:get_weight(), status, events[1], core.proxies.b:get_cap(), core.get_info().Nbthread end,
  reply = function(t) t:done {status = 418, headers = {a = {"b"}}, body = "tea"} error("not reached") end,
  fails = function() error("on purpose") end,
}
core.register_action("case", {"http-req"}, function(t) t:set_var("txn.out", list(cases[t.sf:path():sub(2)](t))) end)
core.register_action("deny", {"http-req"}, function() return act.DENY end)
core.register_action("mark", {"http-res"}, function(t, value) core.yield() t.http:res_set_status(201) t.http:res_set_header("x-mark", value) end, 1)
core.register_action("shout", {"tcp-req"}, function(t) t.req:set(t.req:line():upper()) end)
core.register_fetches("join", function(t, a, b) return a .. b .. t.sf:method() end)
core.register_converters("twice", function(text, between) return text .. between .. text end)
core.register_service("echo", "http", function(a)
  local body = a:receive()
  a:set_status(200) a:add_header("x-request", list(a.method, a.path, a.qs)) a:start_response() a:send(body)
end)
core.register_service("fails", "http", function() error("on purpose") end)
core.register_service("lines", "tcp", function(a) a:send(a:getline()) a:send(a:getline()) end)
core.register_cli({"say", "it"}, "say it", function(a, ...) a:send(list(...) .. "\n") end)
X
serve "tune.lua.bool-sample-conversion normal\nsetenv WORD set\nlua-prepend-path $PWD/lib/?.lua\nlua-load a.lua given" <<'X'
frontend f
  bind 127.0.0.1:8002
  stick-table type string size 9 store http_req_cnt
  http-request track-sc0 "str(a b)" if { path /table }
  http-request use-service lua.echo if { path /echo }
  http-request use-service lua.fails if { path /service }
  http-request lua.deny if { path /deny }
  http-request return content-type text/plain lf-string "%[lua.join(a,b),lua.twice(-)]" if { path /fetch }
  http-request lua.case
  http-request return content-type text/plain lf-string "%[var(txn.out)]"
frontend lines
  mode tcp
  bind 127.0.0.1:8003
  tcp-request content use-service lua.lines
listen shout
  mode tcp
  bind 127.0.0.1:8004
  tcp-request inspect-delay 30s
  tcp-request content lua.shout
  server s 127.0.0.1:8003
listen b
  bind 127.0.0.1:8005
  http-response lua.mark set
  server s 127.0.0.1:8001
X
for c in start samples variables headers map text socket client luasocket table server reply fails deny fetch service; do
  echo "$c: $(show 8002/$c -H 'X-Two: a, b')"
done
show 8002/echo -d chunks -H 'Transfer-Encoding: chunked'
show 8002/echo -d two --http2-prior-knowledge
show 8002/echo -d old -0
get -i 127.0.0.1:8005 | tr -d '\r' | grep -E 'HTTP|mark|hello'
echo quiet | socat -t 30 - TCP:127.0.0.1:8004
api say it now
finish
grep -o 'a.lua:[0-9]*: on purpose' log | sort -u
#> start: module 127.0.0.1:8001 ran given set 0 [1] [200 0]
#> samples: nil  false 127.0.0.1 GET 1 YWJj b 3 b [200 0]
#> variables: 2 nil 7 [200 0]
#> headers: z, b c nil /new?q false [200 0]
#> map: first second nil  [200 0]
#> text: a||b|c| 784111777 true false [200 0]
#> socket: one tw o  nil Can't connect [200 0]
#> client: 200 POST /echo q 300000 [200 0]
#> luasocket: 200 [200 0]
#> table: 1 nil 9 a b [200 0]
#> server: 7 MAINT SERVER_DOWN s proxy 1 [200 0]
#> reply: tea [418 0]
#> fails: [200 0]
#> deny: [403 0]
#> fetch: abGET-abGET [200 0]
#> service: [500 0]
#> chunks [200 0]
#> two [200 0]
#> old [200 0]
#> HTTP/1.1 201 Created
#> x-mark: set
#> hello
#> QUIET
#> say it now
#> a.lua:32: on purpose
#> a.lua:44: on purpose
