# A stick table's lookup tells how many streams use an entry, and in how many milliseconds it expires.
# Needs: liblua5.4-0
# shellcheck shell=bash
cat >a.lua <<'X'
core.register_fetches("entry", function()
  local entry = core.frontends.f.stktable:lookup("127.0.0.1")
  return entry.use .. " " .. math.ceil(entry.expire / 3600000)
end)
X
serve '  tune.lua.bool-sample-conversion normal\n  lua-load a.lua' <<'X'
frontend f
  bind 127.0.0.1:8002
  stick-table type ip size 9 expire 90m store http_req_cnt
  http-request track-sc0 src
  http-request return content-type text/plain lf-string "%[lua.entry]\n"
X
get 127.0.0.1:8002
finish
#> 1 2
