# core.httpclient outlasts a server's restart and a timeout, but does not repeat a request that was answered.
# Needs: liblua5.4-0
# RealTime: it waits for timeouts
# Unconfined: its Lua script writes a file.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
python3 -c 'import os, socket, time
while not os.path.exists("asked"):
    time.sleep(0.01)
time.sleep(0.3)
s, kept, paths = socket.create_server(("127.0.0.1", 9000)), [], []
while True:
    c = s.accept()[0]
    paths.append(path := c.recv(9999).split()[1])
    if path == b"/slow" and paths.count(path) == 1:
        kept.append(c)
        continue
    c.sendall(b"junk\r\n\r\n" if path == b"/junk" else b"HTTP/1.0 200 OK\r\n\r\n%d" % paths.count(b"/junk"))
    c.close()' &
cat >a.lua <<'X'
core.register_action("ask", {"http-req"}, function(txn)
  io.open("asked", "w"):close()
  local response = core.httpclient():delete {url = "http://127.0.0.1:9000" .. txn.sf:path(), timeout = 500}
  txn:set_var("txn.status", response.status)
end)
X
serve 'lua-load a.lua' <<'X'
frontend f
  bind 127.0.0.1:8002
  http-request lua.ask
  http-request return content-type text/plain lf-string "%[path] %[var(txn.status)]\n"
X
for path in restart slow junk; do get "127.0.0.1:8002/$path"; listens 9000; done
echo "deletes: $(get 127.0.0.1:9000)"
#> /restart 200
#> /slow 200
#> /junk 502
#> deletes: 1
