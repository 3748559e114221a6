# A body of any size leaves room in the frame for the other arguments, and a rule can tell that it was cut.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >spoe.conf <<'X'
[e]
spoe-agent a
  messages request response
  option set-on-error error
  timeout processing 30s
  use-backend agents
spoe-message request
  args headers=req.hdrs path=path client=src site=str(a-name-that-takes-some-room-in-the-frame) body=req.body
  event on-frontend-http-request
spoe-message response
  args headers=res.hdrs body=res.body
  event on-http-response
X
PYTHONPATH=$examples/spoe python3 -c 'from agent import *
class Measure(Agent):
    frame_size = 16380
    def judge(self, ids, message, arguments):
        self.send(ACK, ids, set_variable(message, b"%d" % len(arguments[b"body"])))
Server(("127.0.0.1", 9001), Measure).serve_forever()' 2>/dev/null & listens 9001
python3 -c 'import socket
s = socket.create_server(("127.0.0.1", 9002))
c = s.accept()[0]
c.recv(9999)
c.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 40000\r\n\r\n" + bytes(40000))
c.recv(1)' & listens 9002
serve <<'X'
frontend f
  bind 127.0.0.1:8002
  option http-buffer-request
  filter spoe engine e config spoe.conf
  http-request set-var(txn.unseen) req.body_size,sub(txn.a.request),bool
  http-request set-var(txn.wrong) req.body_len,sub(txn.a.request)
  http-request return content-type text/plain lf-string "error=%[var(txn.a.error)] %[var(txn.unseen)] %[var(txn.wrong)]" if METH_POST
  http-response return content-type text/plain lf-string "error=%[var(txn.a.error)]"
  default_backend b
backend b
  server s 127.0.0.1:9002
backend agents
  mode spop
  server a 127.0.0.1:9001
X
for size in 14000 16200 40000; do show 8002/ -d "$(printf "%${size}s" '')"; done
show 8002/
#> error= 0 0 [200 0]
#> error= 1 0 [200 0]
#> error= 1 0 [200 0]
#> error= [200 0]
