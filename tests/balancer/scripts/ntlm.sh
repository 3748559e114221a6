# A server that authenticates connections (NTLM, Negotiate): the login works across two servers, for its user only.
# shellcheck shell=bash
cat >play.py <<'P'
import http.client, http.server, sys, threading

class Mailbox(http.server.BaseHTTPRequestHandler):
    protocol_version, challenged, user = "HTTP/1.1", False, None
    def log_message(self, *_): pass
    def do_GET(self):
        scheme, _, token = (self.headers["Authorization"] or self.headers["Proxy-Authorization"] or "").partition(" ")
        if token == "ticket" or (token == "password" and self.challenged):
            self.user = "alice"
        self.challenged = token == "hello"
        is_proxy = self.path.endswith("proxy")
        self.send_response(200 if self.user else 407 if is_proxy else 401)
        if not self.user:
            self.send_header("Proxy-Authenticate" if is_proxy else "WWW-Authenticate", scheme or "Basic")
        self.send_header("Content-Length", "0")
        self.end_headers()

def get(client, path, field=None, value=None):
    client.request("GET", path, headers={field: value} if field else {})
    response = client.getresponse()
    response.read()
    return response.status

def connect():
    return http.client.HTTPConnection("127.0.0.1", 8002, timeout=30)

for port in 9001, 9002:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Mailbox)
    threading.Thread(target=server.serve_forever, daemon=True).start()
logins = {"challenge": [("/", "Authorization", ["NTLM hello", "NTLM password"]),
                        ("/proxy", "Proxy-Authorization", ["Negotiate hello", "Negotiate password"]),
                        ("/one", "Authorization", ["NTLM hello", "NTLM password"])],
          "ticket": [("/one", "Authorization", ["Negotiate ticket"])]}
for path, field, steps in logins[sys.argv[1]]:
    alice = connect()
    login = [get(alice, path, field, step) for step in steps]
    strangers = {get(stranger, path) for stranger in [connect() for _ in range(10)] for _ in range(3)}
    print(steps[-1], login, "strangers:", strangers, "alice again:", get(alice, path))
    alice.close()
P
serve '  nbthread 2' <<'C'
frontend mail
  bind 127.0.0.1:8002
  use_backend one if { path /one }
  default_backend two
backend one
  http-reuse always
  server a 127.0.0.1:9001
backend two
  balance roundrobin
  server a 127.0.0.1:9001
  server b 127.0.0.1:9002
C
python3 play.py "${LOGINS:-challenge}"
finish
#> NTLM password [401, 200] strangers: {401} alice again: 200
#> Negotiate password [407, 200] strangers: {407} alice again: 200
#> NTLM password [401, 200] strangers: {401} alice again: 200
