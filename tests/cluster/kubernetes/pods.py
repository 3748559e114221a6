"""As much of a Kubernetes API server as `kubectl get pods --watch` needs: pods.py DIRECTORY ADDRESS...

DIRECTORY has server.crt and server.key. A watch reports a new pod five times a second, numbered from 1.
"""
import http.server
import itertools
import json
import ssl
import sys
import threading
import time

PODS = {"name": "pods", "singularName": "pod", "namespaced": True, "kind": "Pod", "verbs": ["list", "watch"]}
RESPONSES = {
    "/readyz": "ok",
    "/api": {"kind": "APIVersions", "versions": ["v1"]},
    "/apis": {"kind": "APIGroupList", "apiVersion": "v1", "groups": []},
    "/api/v1": {"kind": "APIResourceList", "groupVersion": "v1", "resources": [PODS]},
    "/api/v1/pods": {"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "1"}, "items": []},
}


class Api(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path not in RESPONSES:
            return self.send_error(404)
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        if "watch=true" not in query:
            return self.wfile.write(json.dumps(RESPONSES[path]).encode())
        for n in itertools.count(1):
            pod = {"kind": "Pod", "apiVersion": "v1", "metadata": {"name": f"pod-{n}", "namespace": "default"}}
            self.wfile.write(json.dumps({"type": "ADDED", "object": pod}).encode() + b"\n")
            time.sleep(0.2)

    def log_message(self, *_):
        """Health checks would fill the log."""


directory, *addresses = sys.argv[1:]
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(f"{directory}/server.crt", f"{directory}/server.key")
for address in addresses:
    server = http.server.ThreadingHTTPServer((address, 6443), Api)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever).start()
