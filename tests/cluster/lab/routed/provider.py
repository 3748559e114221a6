"""A fake cloud provider on the lab's router. Its API moves the floating IP's route after a delay.

It listens in the router's network namespace only. The AWS agents get stand-ins for `aws` and `curl` that name this
server, so no test sends a packet to a metadata address.
"""
import contextlib
import json
import re
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .site import RoutedLab, Speaker

PORT, DELAY, ELASTIC_IP = 8000, 2.0, "203.0.113.5"


class Provider:
    def __init__(self, lab: RoutedLab) -> None:
        self.lab, self.calls = lab, list[str]()
        self.holder: str | None = None  # a node's number
        self.has_elastic_ip: str | None = None
        self.is_down = False
        self.url = f"http://{lab.address(1, 1)}:{PORT}"
        provider = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
                provider.calls.append(self.path)
                if provider.is_down:
                    # Every other call gets no response at all.
                    time.sleep(30 * (len(provider.calls) % 2))
                    with contextlib.suppress(OSError):
                        self.send_error(503)
                    return
                text = provider.respond(self.client_address[0].split(".")[2], self.path, body)
                with contextlib.suppress(OSError):
                    self.wfile.write(f"HTTP/1.0 200 OK\r\ncontent-type: application/json\r\n\r\n{text}".encode())

            do_POST = do_GET

            def log_message(self, *_: object) -> None:
                """`calls` has them."""

        with lab.router.entered():
            server = ThreadingHTTPServer((lab.address(1, 1), PORT), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def route_to(self, node: str | None) -> None:
        self.holder = node
        # Without a holder packets vanish, as they do at a provider.
        self.lab.router.ip(f"route replace {self.lab.floating} via {self.lab.address(int(node), 2)}" if node
                           else f"route replace blackhole {self.lab.floating}")

    def assign(self, node: str) -> None:
        time.sleep(DELAY)
        self.route_to(node)

    def respond(self, caller: str, path: str, body: str) -> str:
        if path.startswith("/v1/"):
            return json.dumps(self.hetzner(path, body))
        if path == "/metadata":
            return self.metadata(caller, body)
        if path == "/aws":
            return self.aws(caller, body)
        if path == "/claim":
            self.assign(caller)
        return "here" if self.holder == caller else "elsewhere"

    def hetzner(self, path: str, body: str) -> object:
        if path.endswith("/actions/assign"):
            self.assign(str(json.loads(body)["server"]))
        if "/actions" in path:
            action = {"id": 1, "status": "success", "progress": 100}
            return {"action": action, "actions": [action]}
        if path.startswith("/v1/servers"):
            return {"server": {"id": int(path.rpartition("/")[2])}}
        return {"floating_ip": {"id": 1, "ip": self.lab.floating, "type": "ipv4", "home_location": {},
                                "server": self.holder and int(self.holder)}}

    def metadata(self, caller: str, command: str) -> str:
        ends = {"instance-id": f"i-{caller}", "interface-id": f"eni-{caller}", "macs/": "mac/", "mac": "mac",
                "local-ipv4s": self.lab.floating * (self.holder == caller), "token": "token"}
        return next(text for end, text in ends.items() if re.search(rf"/{end}( |$)", command))

    def aws(self, caller: str, command: str) -> str:
        if re.search(r" assign-private|replace-route", command):
            self.assign(caller)
        elif "unassign-private" in command and self.holder == caller:
            self.route_to(None)
        elif "associate-address" in command:
            self.has_elastic_ip = None if "disassociate" in command else caller
        elif "describe-route-tables" in command:
            return f"i-{self.holder}"
        elif "describe-addresses" in command:
            return json.dumps({"Addresses": [{"AssociationId": "eipassoc-1"}]}, indent=4)
        elif "describe-" in command:
            return "\n".join([self.lab.floating] * (self.holder == caller)
                             + [ELASTIC_IP] * (self.has_elastic_ip == caller))
        return ""

    def install_tools(self, node: Speaker) -> None:
        tools = {
            "move": f'has=$(/run/real-curl -sSf -m 15 "{self.url}/$1") || exit 1\n'
                    '[ "$1" != observe ] || [ "$has" = here ] || exit 7',
            "aws": f'exec /run/real-curl -sSf --data-raw "$*" {self.url}/aws',
            "curl": f'exec /run/real-curl -sSf --data-raw "$*" {self.url}/metadata',
        }
        for name, text in tools.items():
            (node.root / "run" / name).write_text(f"#!/bin/sh\n{text}\n")
        node.shell(f"""set -e; cd /run; chmod +x {' '.join(tools)}; cp /usr/bin/curl real-curl
            mount --bind curl /usr/bin/curl; mkdir -p /etc/buoy
            echo 'HCLOUD_ENDPOINT={self.url}/v1 HCLOUD_TOKEN={"x" * 64} FLOATING_IP=1 SERVER={node.name[1:]}' \
                >/etc/buoy/hcloud.env""")

    def balance(self, port: int) -> None:
        """Probes twice a second, and leaves a node after two failures for one with two successes."""
        def is_healthy(node: Speaker) -> bool:
            with self.lab.router.socket(node.address) as probe:
                probe.settimeout(0.1)
                return probe.connect_ex((node.address, port)) == 0

        def run() -> None:
            seen: dict[str, list[bool]] = {}
            while True:
                for node in self.lab.nodes:
                    seen[node.name[1:]] = [*seen.get(node.name[1:], [False])[-1:], is_healthy(node)]
                good = [number for number, results in seen.items() if all(results)]
                if good and not any(seen.get(self.holder or "", [])):
                    self.route_to(good[0])
                time.sleep(0.5)

        threading.Thread(target=run, daemon=True).start()
