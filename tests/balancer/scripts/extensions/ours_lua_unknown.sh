# A Lua action that no script has registered is refused with that reason. HAProxy lists all actions instead.
# shellcheck shell=bash
printf 'frontend f\n  mode http\n  bind :8002\n  http-request lua.foo\n' >haproxy.cfg
"$HAPROXY" -c -f haproxy.cfg 2>&1 | grep -o 'haproxy.cfg:4\|no script .*'
#> haproxy.cfg:4
#> no script that is loaded before this line registers 'lua.foo' for 'http-req'.
