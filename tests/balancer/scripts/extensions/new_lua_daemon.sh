# With -D a script's top level runs once, and its error still fails the start.
# Needs: liblua5.4-0
# shellcheck shell=bash
printf '%s\n' 'io.open("runs", "a"):write("ran\n"):close()' >a.lua
listen 8001 'tune.lua.bool-sample-conversion normal\nlua-load a.lua' >haproxy.cfg
"$HAPROXY" -D -f haproxy.cfg; cat runs
echo 'error("broken")' >a.lua
"$HAPROXY" -D -f haproxy.cfg 2>log; echo "$? $(grep -c broken log)"
#> ran
#> 1 1
