"""A mock ACME server for app.test, over TLS at 127.0.0.1:9001. It signs with ca.pem and prints what it is asked for.

Files in its directory steer it. "hold": no challenge is validated yet. "refusal": the status, Retry-After and body of
the response to a new order. "urgent": the renewal window of the first certificate has passed."""
import base64
import http.server
import json
import os
import ssl
import subprocess
import urllib.request

AT = "https://127.0.0.1:9001/"
orders = []


def decode(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def serial(renewal_id):
    return int.from_bytes(decode(renewal_id.split(".")[1]), "big")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        """Closes a kept connection just as its second request arrives, as an idle time-out may."""
        self.handle_one_request()
        self.rfile.read(1)

    def respond(self, status, value, **headers):
        body = value if isinstance(value, bytes) else json.dumps(value).encode()
        self.send_response(status)
        for name, text in {"replay_nonce": "n", "content_length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), text)
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.respond(200, b"")

    def do_GET(self):
        if self.path == "/directory":
            return self.respond(200, {n: AT + n for n in ("newNonce", "newAccount", "newOrder", "renewalInfo")})
        number = serial(self.path.split("/")[-1])
        print("renewal info of", number, flush=True)
        year = 2000 if number == 1 and os.path.exists("urgent") else 2100
        self.respond(200, {"suggestedWindow": {"start": f"{year}-01-01T00:00:00Z", "end": f"{year}-01-02T00:00:00Z"}})

    def do_POST(self):
        jws = json.loads(self.rfile.read(int(self.headers["content-length"])))
        payload = json.loads(decode(jws["payload"]) or "{}")
        if self.path == "/newAccount":
            return self.respond(201, {}, location=AT + "me")
        if self.path == "/newOrder":
            return self.new_order(payload)
        _, kind, number = self.path.split("/")
        order = orders[int(number) - 1]
        if kind == "challenge":
            order["challenge"] = "processing"
            print("challenge", number, flush=True)
        if kind in ("challenge", "host"):
            return self.authorization(order, number)
        if kind == "finalize":
            order["chain"] = subprocess.run(
                f"openssl x509 -req -inform DER -CA ca.pem -days 30 -set_serial {number} -copy_extensions copy".split()
                + ["-extfile", "issued.ext"], input=decode(payload["csr"]), capture_output=True, check=True).stdout
        self.respond(200, order["chain"] if kind == "chain" else self.order(number))

    def new_order(self, payload):
        print("order" + (f" that replaces {serial(payload['replaces'])}" if "replaces" in payload else ""), flush=True)
        if os.path.exists("refusal"):
            with open("refusal", "rb") as file:
                status, retry_after, body = file.read().split(b" ", 2)
            return self.respond(int(status), body, retry_after=int(retry_after))
        orders.append({"challenge": "pending", "chain": None})
        self.respond(201, self.order(len(orders)), location=f"/order/{len(orders)}")

    def authorization(self, order, number):
        token = f"token-{number}"
        if order["challenge"] == "processing" and not os.path.exists("hold"):
            with urllib.request.urlopen(f"http://127.0.0.1:8080/.well-known/acme-challenge/{token}") as response:
                order["challenge"] = "valid" if response.read().decode().removeprefix(token + ".") else "invalid"
        challenge = {"type": "http-01", "url": f"{AT}challenge/{number}", "token": token, "status": order["challenge"]}
        status = order["challenge"].replace("processing", "pending")
        self.respond(200, {"status": status, "identifier": {"value": "app.test"}, "challenges": [challenge]},
                     retry_after=1)

    @staticmethod
    def order(number):
        return {"status": "valid" if orders[int(number) - 1]["chain"] else "pending",
                "authorizations": [f"{AT}host/{number}"], "finalize": f"{AT}finalize/{number}",
                "certificate": f"{AT}chain/{number}"}

    def log_message(self, *_):
        pass


with open("issued.ext", "w") as extensions:
    extensions.write("authorityKeyIdentifier=keyid\n")
server = http.server.ThreadingHTTPServer(("127.0.0.1", 9001), Handler)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("server.pem")
server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
