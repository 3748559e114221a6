"""Two or three nodes and a floating IP, for what they replicate. The scenario is their client and their server."""
import contextlib
import http.client
import http.server
import json
import socket
import ssl
import struct
import subprocess
import threading
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from . import stack, system
from .machine import Machine
from .network import Host, Switch
from .node import Node as BuoyNode
from .system import Value, sh

HERE, VIP = "10.8.0.9", "10.8.0.50"
SERVER_PORTS = range(7001, 7005)
HEAD = """global
  stats socket /run/haproxy/admin.sock level admin
  maxconn 500
  nbthread 1
defaults
  mode http
  timeout connect 2s
  timeout client 1h
  timeout server 1h
"""
RESOURCES = f"""property stonith-enabled=no
rsc_defaults resource-stickiness=100
primitive address IPaddr2 params ip={VIP} protection=auto op monitor interval=20
primitive haproxy haproxy params conffile=/mnt/etc/haproxy.cfg op monitor interval=20
order o Mandatory: address haproxy
colocation c inf: address haproxy
"""
# Each node is reached at its own address, so no router is needed.
CLONES = """property stonith-enabled=no
primitive haproxy haproxy params conffile=/mnt/etc/haproxy.cfg op monitor interval=20
clone balancers haproxy
"""


def until(what: str | Callable[[], str], condition: Callable[[], Value | None], seconds: float = 60) -> Value:
    """The first true value of a condition. A socket that is not there yet counts as false."""
    def value() -> Value | None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            return condition()
        return None

    result = system.until(seconds, value, 0.03) or condition()
    assert result, f"not within {seconds} s: {what() if callable(what) else what}"
    return result


def tls_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def get(port: int, path: str = "/", host: str = VIP, tls: bool = False,
        headers: Mapping[str, str] | None = None) -> tuple[int, str, bytes | None]:
    """Status, body and the certificate of one request on a new connection."""
    c = (http.client.HTTPSConnection(host, port, timeout=3, context=tls_context()) if tls
         else http.client.HTTPConnection(host, port, timeout=3))
    try:
        c.connect()
        shown = c.sock.getpeercert(True) if isinstance(c.sock, ssl.SSLSocket) else None
        c.request("GET", path, headers=headers or {})
        response = c.getresponse()
        return response.status, response.read().decode(), shown
    finally:
        c.close()


def call(node: Machine, command: str, body: object = None) -> Any:
    """A request to the daemon, without the cost of a process."""
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(120)
        s.connect(str(node.file("/run/buoy/cluster.sock")))
        request = json.dumps({"Command": command, "Arguments": {}, "Body": body and json.dumps(body)}).encode()
        s.sendall(struct.pack(">I", len(request)) + request)
        stream = s.makefile("rb")
        if len(head := stream.read(4)) < 4:
            raise ConnectionResetError
        response = json.loads(stream.read(struct.unpack(">I", head)[0]))
        assert response["Status"] == 0, response
        return json.loads(response["Output"])


class Server(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self) -> None:
        body = f"{self.connection.getsockname()[1]} {self.headers.get('x-value')}".encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%s" % (len(body), body))


@contextlib.contextmanager
def network() -> Iterator[Switch]:
    switch, here = Switch(), Host("here")
    switch.plug(here, "eth0", f"{HERE}/24")
    with here.entered():
        for port in SERVER_PORTS:
            server = http.server.ThreadingHTTPServer((HERE, port), Server)
            threading.Thread(target=server.serve_forever, daemon=True).start()
        yield switch


class Node(BuoyNode):
    """The balancer's files, /mnt/etc, and the daemon's state are on disks of their own. Names are of the former."""

    def __init__(self, switch: Switch, number: int, files: Mapping[str, str]) -> None:
        def wire(_: object) -> None:
            switch.plug(self, "eth0", f"{self.address}/24", mac=f"02:00:00:00:08:0{number}")
            # An early takeover needs a known neighbour.
            self.run("bash", "-c", f"ip route add default via {HERE}; : </dev/tcp/{HERE}/7001")

        super().__init__(number, f"10.8.0.{number}", wire)
        for name, text in files.items():
            self.write(name, text)

    def prepare(self) -> None:
        super().prepare()
        self.mnt = self.file("/mnt")
        sh(f"""cd {self.mnt}; mkdir etc; ln -s ../var/lib/buoy state
            for disk in etc state; do mount -t tmpfs -o size=300m $disk $disk; done""")

    def file(self, path: str) -> Path:
        return super().file(str(Path("/mnt/etc", path)))

    def read(self, name: str) -> str:
        return self.file(name).read_text()

    def background(self, *words: str) -> subprocess.Popen[str]:
        return self.spawn(*self.inside(*words))

    def refusal(self, *words: str) -> str:
        """The output of a command of Buoy that must exit with 1."""
        status, output = self.attempt(" ".join(["buoy", *words]), 150)
        assert status == 1, f"buoy {' '.join(words)} on {self.name}: {status}\n{output}"
        return output

    def ask(self, command: str) -> str:
        return stack.runtime(self, command).strip()

    def call(self, command: str, body: object = None) -> Any:
        return call(self, command, body)

    def balancer(self) -> str:
        """The process that answers on the socket."""
        return next(line for line in self.ask("show info").splitlines() if line.startswith("Pid:")).split()[1]


class Pair:
    """With the resources of buoy init."""
    resources = RESOURCES

    def __init__(self, switch: Switch, files: Mapping[str, str], token: int = 1000, encrypted: bool = True,
                 count: int = 2, before: Callable[[Node], object] = lambda _: None) -> None:
        self.switch, self.nodes = switch, [Node(switch, number, files) for number in range(1, count + 1)]
        conf = stack.corosync_conf({n.name: n.address for n in self.nodes}, f"token: {token}", encrypted=encrypted)
        for node in self.nodes:
            node.write(stack.COROSYNC_CONF, conf)
            node.write(stack.AUTHKEY, bytes(range(256)), 0o400)
            before(node)
            node.start_daemon()
        until("all nodes are members", lambda: all(self.members(n) == count for n in self.nodes))
        self.nodes[0].buoy("crm", "configure", text=self.resources)
        self.settle()
        self._await_first_loads()

    def _await_first_loads(self) -> None:
        """An edit is a draft once the first start is over. Some scenarios' standbys cannot start."""
        lists = [node.file("/run/buoy/balancer-haproxy.loaded") for node in self.balancers()]
        system.until(5, lambda: all(file.exists() for file in lists), 0.02)

    @staticmethod
    def members(node: Node) -> int:
        return sum(m["Present"] for m in node.call("membership")["Members"])

    def other(self, node: Node) -> Node:
        return self.nodes[node.number % len(self.nodes)]

    @property
    def passive(self) -> Node:
        return self.other(self.active)

    @property
    def address(self) -> str:
        return VIP

    def balancers(self) -> list[Node]:
        """The nodes that must run a balancer. Of three, one need not."""
        online = [n for n in self.nodes if n.daemon]
        if len(self.nodes) == 2:
            return online
        following = {t["Node"] for t in self.active.call("membership").get("Takeovers", []) if not t.get("Obstacle")}
        return [n for n in online if n is self.active or n.name in following]

    def settle(self) -> None:
        """Waits until one node serves and another could take over early."""
        def serving() -> Node | None:
            reports = [n.call("membership") for n in self.nodes]
            names = {r.get("Serving", {}).get("address") for r in reports}
            ready = all([t.get("Obstacle") for t in r.get("Takeovers", [])].count(None) == 1 for r in reports)
            return next((n for n in self.nodes if ready and names == {n.name}), None)
        self.active: Node = until(lambda: self.nodes[0].buoy("crm", "status", check=False), serving)
        until("the balancer is started", self.active.file("/run/haproxy.pid").exists)

    def move(self) -> None:
        previous, following = self.active, self.passive
        if len(self.nodes) == 2:
            following.buoy("crm", "-w", "node", "standby", previous.name)
            following.buoy("crm", "-w", "node", "online", previous.name)
        else:
            following.buoy("crm", "-w", "resource", "move", "haproxy", following.name)
            following.buoy("crm", "-w", "resource", "clear", "haproxy")
        self.settle()
        assert self.active is following

    def crash(self, node: Node | None = None) -> Node:
        """Returns the node that has lost its power."""
        node = node or self.active
        node.cut_power()
        self.active = until("another node serves", lambda: next(
            (n for n in self.nodes if n.daemon and dict(n.call("membership")["Serving"]) == {"address": n.name}), None))
        return node

    def revive(self, node: Node) -> None:
        until("the loss is noticed", lambda: self.members(self.other(node)) == len(self.nodes) - 1)
        node.power_on()
        node.start_daemon()
        self.settle()

    def kill_balancer(self) -> None:
        before = self.active.balancer()
        self.active.shell("kill -KILL $(cat /run/haproxy.pid)")
        until("another balancer runs", lambda: self.active.balancer() != before)
        self.active.buoy("crm", "-w", "resource", "cleanup", "haproxy")
        self.settle()

    def kill_daemon(self, node: Node) -> None:
        node.stop_daemon("KILL")
        node.start_daemon()
        until("it is a member again", lambda: all(self.members(n) == len(self.nodes) for n in self.nodes))
        node.buoy("crm_resource", "--wait")
        self.settle()


class AllActive(Pair):
    """Every node's balancer serves. `active` is the one that the operator and the client use."""
    resources = CLONES

    @property
    def address(self) -> str:
        return self.active.address

    def balancers(self) -> list[Node]:
        return [n for n in self.nodes if n.daemon]

    def settle(self) -> None:
        self.active = getattr(self, "active", self.nodes[0])
        until("all balancers are started", lambda: all(n.file("/run/haproxy.pid").exists() for n in self.nodes))

    def move(self) -> None:
        self.active = self.passive

    def crash(self, node: Node | None = None) -> Node:
        node = node or self.active
        node.cut_power()
        self.active = self.other(node)
        return node
