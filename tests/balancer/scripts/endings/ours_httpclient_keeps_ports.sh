# Lua's HTTP client opens a connection for each request, so it must leave no port in TIME_WAIT.
# shellcheck shell=bash
cat >ask.lua <<'L'
core.register_service("ask", "http", function(applet)
  applet:set_status(core.httpclient():get{url = "http://127.0.0.1:9000/"}.status)
  applet:add_header("content-length", "0")
  applet:start_response()
end)
L
serve '  lua-load ask.lua' <<'C'
listen web
  bind 127.0.0.1:8002
  http-request use-service lua.ask
C
PYTHONPATH="$0" python3 -B - <<'P'
from sockets import *
def server(c):
    read_until(c)
    c.sendall(OK)
    c.recv(1)
serve(9000, server)
print(status(connect(8002, b"GET / HTTP/1.1\r\nhost: h\r\n\r\n")))
P
until_true eval '! ss -Htn state connected exclude time-wait "dport = :9000" | grep -q .'
echo "in TIME_WAIT: $(ss -Htn state time-wait 'dport = :9000' | wc -l)"
finish
#> 200
#> in TIME_WAIT: 0
