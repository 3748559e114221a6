# shellcheck shell=bash
# core.httpclient repeats a request whose server closes without a response (httpclient.retries is 3).
# Needs: liblua5.4-0
python3 -c '
import socket
server = socket.create_server(("127.0.0.1", 9000))
for response in b"", b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n":
    with server.accept()[0] as client:
        client.recv(9999)
        client.send(response)' &
until_true eval "ss -Hltn | grep -q ':9000 '"
cat >a.lua <<'END'
core.register_action("ask", {"http-req"}, function(txn)
  txn:done {status = 200, body = core.httpclient():get {url = "http://127.0.0.1:9000/"}.status .. "\n"}
end)
END
serve '  lua-load a.lua' <<END
listen b
  bind 127.0.0.1:8002
  http-request lua.ask
END
get 127.0.0.1:8002
#> 200
