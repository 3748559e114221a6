"""Three nodes with Buoy as a container's first process, a small API server and a masqueraded pod each."""
import contextlib
import re
import socket
import ssl
import threading
import time

from .. import stack
from ..machine import Machine
from ..network import Host, Switch
from ..system import WORK, Failure, certificate, each, require
from .clients import PORT, Clients, Endpoint, client_context

SECRET = "/etc/buoy/key"


class ApiServer:
    """As the real one, it has its port on all addresses."""

    def __init__(self, node: Host, port: int = PORT) -> None:
        self.readyz, self.etcd = 200, 200
        self.delay, self.reads, self.has_events = 0.0, True, True
        (pem := WORK / f"{node.name}.pem").write_text(certificate(node.name))
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(pem)
        with node.entered():
            self._listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            threading.Thread(target=self._serve, args=[self._listener.accept()[0]], daemon=True).start()

    def _serve(self, plain: socket.socket) -> None:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        time.sleep(self.delay)
        while not self.reads:
            time.sleep(0.1)
        with contextlib.suppress(OSError), self._tls.wrap_socket(plain, server_side=True) as client:
            request = client.recv(4096)
            status = max(self.readyz if b"/readyz" in request else 200, 200 if b"=etcd" in request else self.etcd)
            client.sendall(b"HTTP/1.1 %d -\r\n\r\n" % status)
            while b"watch" in request:
                # Several segments on the wire, and one on lo.
                client.sendall(b"event" * 1000 * self.has_events)
                time.sleep(0.2)


class Site:
    """It serves when it is made. The nodes have kube-proxy's firewall rule and strict reverse-path filters."""

    def __init__(self, v6: bool = False, length: str = "", options: str = "") -> None:
        self.prefix, self._length = ("fd04::", 64) if v6 else ("192.168.4.", 24)
        self.address, self.switch, self.outside = f"{self.prefix}20", Switch(), Host("outside")
        self.endpoint = Endpoint(self.address, client_context())
        self.switch.plug(self.outside, "eth0", f"{self.prefix}1/{self._length}")
        self.outside.forward()
        self.nodes = [Machine(f"cp{n}", n, self._wire, stack.Stack().layers()) for n in (1, 2, 3)]
        each(Machine.power_on, self.nodes)
        self.servers = {node: ApiServer(node) for node in self.nodes}
        self.pods = {node: self._pod(node, v6) for node in self.nodes}
        self.options = f"--address {self.address}{length} {options} " + " ".join(
            f"--node {node.name}={self.address_of(node)}" for node in self.nodes)
        for node in self.nodes:
            node.write(SECRET, "the same secret on every node" * 2)
            node.shell("groupadd -fr buoy-read")
        each(self.start, self.nodes)
        self.await_ready()

    def address_of(self, node: Machine) -> str:
        return f"{self.prefix}2{node.number}"

    def _wire(self, node: Machine) -> None:
        self.switch.plug(node, "eth0", f"{self.address_of(node)}/{self._length}")
        node.ip(f"route add default via {self.prefix}1")
        node.forward()
        node.sysctl("ipv4/conf/all/rp_filter=1")
        node.rules("forward", "ct state invalid drop")

    def _pod(self, node: Machine, v6: bool) -> Host:
        pod = Host(f"pod{node.number}")
        family, form, pods = ("ip6", "fd44:{}::{}", "fd44::/16") if v6 else ("ip", "10.244.{}.{}", "10.244.0.0/16")
        node.ip("link add cni0 up type bridge",
                f"link add veth0 up master cni0 type veth peer name eth0 netns {pod.path}",
                f"address add {form.format(node.number, 1)}/{self._length} dev cni0",
                *(f"route add {form.format(other.number, 0)}/{self._length} via {self.address_of(other)}"
                  for other in self.nodes if other is not node))
        pod.ip("link set eth0 up", f"address add {form.format(node.number, 2)}/{self._length} dev eth0",
               f"route add default via {form.format(node.number, 1)}")
        node.rules("postrouting", f"{family} saddr {pods} {family} daddr != {pods} masquerade fully-random",
                   kind="nat", priority=100)
        return pod

    def start(self, node: Machine) -> None:
        """With the manifest's capabilities, and a read-only /proc/sys."""
        added = re.findall(r"(?m)- ([A-Z_]+)$", node.shell(f"buoy kubernetes manifest {self.options}"))
        node.enable("buoy", "rm -rf /run/buoy /run/haproxy.pid; export BUOY_STOP_SECONDS=3\n"
                    "exec unshare --pid --fork --mount-proc sh -ec 'mount --bind -r /proc/sys /proc/sys; exec setpriv "
                    f"--bounding-set -all,+{',+'.join(added).lower()} buoy kubernetes run {self.options}'")

    def stop(self, node: Machine, signal: str = "USR1") -> None:
        pid, = (pid for pid, command in node.processes().items() if command.startswith("buoy kubernetes run"))
        node.shell(f"rm /run/units/buoy.wanted; kill -{signal} {pid}")
        require(30, lambda: node.attempt("systemctl is-active buoy")[0], "the container ends")

    def await_ready(self) -> None:
        stack.Stack().await_members(self.nodes, 30)
        require(20, lambda: len({self.endpoint.server(self.outside) for _ in self.nodes} - {""}) == 3, "all serve")
        require(20, lambda: "Slow Failover" not in self.nodes[0].shell("crm status"), "a standby is ready", 1)

    def active(self) -> Machine:
        return require(20, lambda: [node for node in self.nodes if node.is_on()
                                    and f" {self.address}/" in node.run("ip", "address")], "a node is active")[0]

    def clients(self) -> Clients:
        places: dict[Host, str] = {self.outside: ""}
        places |= {host: node.name for node in self.nodes for host in (node, self.pods[node])}
        clients = Clients(self.endpoint, places)
        if len({(watch.place, watch.server) for watch in clients.watches}) < len(clients.watches):
            raise Failure(f"some clients bypass the balancer: {clients.watches}")
        # The records reach the other nodes.
        time.sleep(2)
        return clients
