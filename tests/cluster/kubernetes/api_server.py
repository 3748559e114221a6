"""As much of a Kubernetes API server as kubectl needs to list, watch and follow logs: HTTP/2 over TLS.

api_server.py ADDRESS PORT CERTIFICATE KEY

One pod exists. A watch tells a change of it five times a second, with 1, 2, 3 … as its resource version; its log has as
many lines, numbered the same way. A client that prints every number has lost nothing.
"""
import asyncio
import json
import ssl
import sys

import h2.config
import h2.connection
import h2.events

EVERY = 0.2
POD = "/api/v1/namespaces/default/pods"
VERBS = ["get", "list", "watch"]
LISTS = {
    "/api": {"kind": "APIVersions", "versions": ["v1"]},
    "/apis": {"kind": "APIGroupList", "apiVersion": "v1", "groups": []},
    "/api/v1": {"kind": "APIResourceList", "groupVersion": "v1", "resources": [
        {"name": "pods", "singularName": "", "namespaced": True, "kind": "Pod", "verbs": VERBS, "shortNames": ["po"]},
        {"name": "pods/log", "singularName": "", "namespaced": True, "kind": "Pod", "verbs": ["get"]}]},
}


def pod(version):
    return {"kind": "Pod", "apiVersion": "v1",
            "metadata": {"name": "p", "namespace": "default", "resourceVersion": str(version)},
            "spec": {"containers": [{"name": "c", "image": "i"}]}, "status": {"phase": "Running"}}


class Connection(asyncio.Protocol):
    def connection_made(self, transport):
        self.transport = transport
        self.http = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, header_encoding="utf-8"))
        self.http.initiate_connection()
        self.streams = {}
        self.send()

    def connection_lost(self, exc):
        for task in self.streams.values():
            task.cancel()

    def data_received(self, data):
        for event in self.http.receive_data(data):
            if isinstance(event, h2.events.RequestReceived):
                path = dict(event.headers)[":path"]
                self.streams[event.stream_id] = asyncio.ensure_future(self.answer(event.stream_id, path))
            elif isinstance(event, h2.events.StreamReset) and event.stream_id in self.streams:
                self.streams.pop(event.stream_id).cancel()
        self.send()

    def send(self):
        self.transport.write(self.http.data_to_send())

    async def answer(self, stream, whole):
        path, _, query = whole.partition("?")
        if path.endswith("/log"):
            await self.tell(stream, "text/plain", lambda n: f"{n}\n")
        elif path == POD and "watch=true" in query:
            await self.tell(stream, "application/json",
                            lambda n: json.dumps({"type": "MODIFIED", "object": pod(n)}) + "\n")
        else:
            known = {POD: {"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "0"},
                           "items": [pod(0)]}, POD + "/p": pod(0), **LISTS}
            status = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}
            body = json.dumps(known.get(path, status)).encode()
            self.http.send_headers(stream, [(":status", "200" if path in known else "404"),
                                            ("content-type", "application/json"), ("content-length", str(len(body)))])
            self.http.send_data(stream, body, end_stream=True)
            self.send()

    async def tell(self, stream, kind, text):
        self.http.send_headers(stream, [(":status", "200"), ("content-type", kind)])
        number = 0
        while True:
            number += 1
            self.http.send_data(stream, text(number).encode())
            self.send()
            await asyncio.sleep(EVERY)


async def main(address, port, certificate, key):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    context.set_alpn_protocols(["h2"])
    server = await asyncio.get_running_loop().create_server(Connection, address, int(port), ssl=context, backlog=256)
    print("ready", flush=True)
    await server.serve_forever()


asyncio.run(main(*sys.argv[1:]))
