# In a chroot, a function finds the modules that it requires, and local time stays local after libc has looked for the
# time zone again.
# Needs: liblua5.4-0 lua-cjson
# shellcheck shell=bash
unset TZ
# This is a zone without transitions, nine hours east (RFC 8536).
mkdir etc
python3 -c 'import struct
open("etc/localtime", "wb").write(struct.pack(">4s32x3I2B4s", b"TZif", 1, 4, 9 * 3600, 0, 0, b"JST"))'
mount --bind etc /etc
echo 'runs = runs + 1; return require("cjson").encode {runs}' >own.lua
cat >a.lua <<'X'
runs = 0
core.register_fetches("noon", function() return tostring(os.time({year = 1970, month = 1, day = 1, hour = 12})) end)
core.register_fetches("module", function() return runs .. " " .. require "own" end)
X
serve 'tune.lua.bool-sample-conversion normal\nlua-load a.lua' <<'X'
listen late
  bind 127.0.0.1:8002
  http-request return content-type text/plain lf-string "%[lua.noon] %[int(0),ltime(%H)]\n%[lua.module]\n"
X
get 127.0.0.1:8002
finish
#> 10800 09
#> 0 [1]
