# A certificate comes from an authority (ACME) that fetches the answer to its challenge from the balancer, and is there for the next process.
# Unconfined: the balancer writes the certificate to its file.
. "$0/tls_lib.sh"
certificate ca ec "/CN=Test CA"
cat > authority.py <<'P'
import base64, hashlib, http.server, json, subprocess, urllib.request
at = "http://127.0.0.1:9001/"; state = {"nonce": 0, "key": None, "valid": False, "chain": None, "old": True}
decode = lambda t: base64.urlsafe_b64decode(t + "=" * (-len(t) % 4))
class H(http.server.BaseHTTPRequestHandler):
    def say(self, status, value, **fields):
        body = value if isinstance(value, bytes) else json.dumps(value).encode()
        state["nonce"] += 1; self.send_response(status); self.send_header("replay-nonce", f"n{state['nonce']}")
        for k, v in fields.items(): self.send_header(k, v)
        self.send_header("content-length", str(len(body))); self.end_headers(); self.wfile.write(body)
    def do_HEAD(self): self.say(200, b"")
    def do_GET(self): self.say(200, {n: at + n for n in ("newNonce", "newAccount", "newOrder")})
    def order(self): return {"status": "valid" if state["chain"] else "ready", "authorizations": [at + "host"], "finalize": at + "finalize", "certificate": at + "chain"}
    def do_POST(self):
        sent = json.loads(self.rfile.read(int(self.headers["content-length"]))); head = json.loads(decode(sent["protected"]))
        if head["nonce"] != f"n{state['nonce']}" or head["url"] != at + self.path[1:]: return self.say(400, {"type": "urn:ietf:params:acme:error:malformed"})
        if state["old"]: state["old"] = False; return self.say(400, {"type": "urn:ietf:params:acme:error:badNonce"})
        body = json.loads(decode(sent["payload"]) or "null")
        if self.path == "/newAccount": state["key"] = head["jwk"]; return self.say(201, {"status": "valid"}, location=at + "me")
        assert head["kid"] == at + "me"
        if self.path == "/newOrder": print("asked for", *[i["value"] for i in body["identifiers"]], flush=True); return self.say(201, self.order(), location=at + "order")
        if self.path == "/host": return self.say(200, {"status": "valid" if state["valid"] else "pending", "identifier": {"value": "app.test"}, "challenges": [{"type": "http-01", "url": at + "check", "token": "abc-1"}]}, **{"retry-after": "1"})
        if self.path == "/check":
            print_ = base64.urlsafe_b64encode(hashlib.sha256(json.dumps(state["key"], separators=(",", ":"), sort_keys=True).encode()).digest()).decode().rstrip("=")
            got = urllib.request.urlopen("http://127.0.0.1:8080/.well-known/acme-challenge/abc-1").read().decode().strip()
            state["valid"] = got == "abc-1." + print_; print("challenge answered:", state["valid"], flush=True); return self.say(200, {})
        if self.path == "/finalize":
            open("csr", "wb").write(decode(body["csr"])); open("ext", "w").write("subjectAltName=DNS:app.test,DNS:www.app.test\n")
            state["chain"] = subprocess.run("openssl x509 -req -inform DER -in csr -CA ca.pem -CAkey ca.pem -days 30 -extfile ext".split(), capture_output=True).stdout + open("ca.pem", "rb").read().split(b"-----BEGIN PRIV")[0]
            return self.say(200, self.order())
        self.say(200, state["chain"] if self.path == "/chain" else self.order())
    def log_message(self, *a): pass
http.server.HTTPServer(("127.0.0.1", 9001), H).serve_forever()
P
python3 authority.py >asked 2>&1 & authority=$!
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9001' 2>/dev/null
cat > haproxy.cfg <<L
global
  expose-experimental-directives
  stats socket $PWD/sock level admin
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
acme own
  directory http://127.0.0.1:9001/directory
  contact admin@app.test
  keytype ECDSA
  curves P-256
  map virt@acme
crt-store
  load crt app.pem acme own domains app.test,www.app.test
frontend web
  bind 127.0.0.1:8080
  bind 127.0.0.1:8443 ssl crt app.pem
  http-request return status 200 content-type text/plain lf-string "%[path,field(-1,/)].%[path,field(-1,/),map(virt@acme)]\n" if { path_beg /.well-known/acme-challenge/ }
  http-request return status 200
L
issuer() { openssl s_client -nameopt oneline -connect 127.0.0.1:8443 -servername www.app.test </dev/null 2>/dev/null | sed -n 's/^issuer=//p'; }
is_signed() { [ "$(issuer)" = "CN = Test CA" ]; }
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
up 8080; until_true is_signed; cat asked
printf 'acme status\n' | socat -t 30 - ./sock | cut -f1-3 | grep .
kill $p; wait $p
stat -c '%a %n' app.pem own.account.key
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
up 8080; issuer; kill $p $authority; wait $p
#> asked for app.test www.app.test
#> challenge answered: True
#> # certificate	section	state
#> app.pem	own	Scheduled
#> 600 app.pem
#> 600 own.account.key
#> CN = Test CA
