"""Two API servers (ports 6443 and 6444) with one Lease: mock.py FOLDER ADDRESS [REFUSED-METHOD].

PATCH is refused by default.
FOLDER has server.crt and server.key, and gets secret.json. After a line on stdin the server that wrote last hangs.
"""
import base64, http.server, json, socketserver, ssl, sys, threading

folder, address, refused = [*sys.argv[1:], "PATCH"][:3]
names = {"name": "buoy-witness", "namespace": "kube-system"}
lease = {"metadata": {**names, "uid": "1", "resourceVersion": "1"}, "spec": {}}
lock, wrote, hangs = threading.Lock(), None, None


def merged(old, patch):
    if not isinstance(patch, dict):
        return patch
    new = {**(old or {}), **{k: merged((old or {}).get(k), v) for k, v in patch.items()}}
    return {k: v for k, v in new.items() if v is not None}


class Api(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def decide(self, patch):
        global lease, wrote
        if self.headers["Authorization"] != "Bearer right":
            return 401, {"message": "Unauthorized"}
        if self.path != "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/buoy-witness":
            return 403, {"message": "forbidden"}
        if self.command == refused:
            return 403, {"message": "forbidden"}
        new, version = patch if self.command == "PUT" else merged(lease, patch), lease["metadata"]["resourceVersion"]
        if new["metadata"]["resourceVersion"] != version:
            return 409, {"message": "the object has been modified"}
        if new != lease:
            lease, wrote = merged(new, {"metadata": {"resourceVersion": str(int(version) + 1)}}), self.server
        return 200, lease

    def do_GET(self):
        patch = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        if self.server is hangs:
            return
        with lock:
            status, answer = self.decide(patch)
        body = json.dumps(answer).encode()
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    do_PATCH = do_PUT = do_GET


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def handle_error(self, *_):
        """Clients that crash are part of the stories."""


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(f"{folder}/server.crt", f"{folder}/server.key")
for port in 6443, 6444:
    server = Server((address, port), Api)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
with open(f"{folder}/secret.json", "w") as secret, open(f"{folder}/server.crt", "rb") as authority:
    data = {"token": b"right", "ca.crt": authority.read()}
    json.dump({"metadata": names, "data": {k: base64.b64encode(v).decode() for k, v in data.items()}}, secret)
print("ready", flush=True)
for _ in sys.stdin:
    hangs = wrote
    print("hangs", flush=True)
