"""A pair of nodes with real daemons, driven as an operator would."""
import re
import time
from collections.abc import Sequence

from ..machine import Machine
from ..node import Node
from ..stack import COROSYNC_CONF, HAPROXY_CFG, corosync_conf
from ..system import Failure, require
from .sites import Network

COROSYNC = corosync_conf({"n1": "192.168.4.11", "n2": "192.168.4.12"}, "token: 3000", encrypted=False)
RESOURCES = """\
property stonith-enabled=no no-quorum-policy=ignore
rsc_defaults resource-stickiness=100
primitive vip IPaddr2 params ip={ip} cidr_netmask={prefix} nic=eth0 {parameters} op monitor interval=10
primitive lb ocf:heartbeat:haproxy op monitor interval=10
colocation together inf: vip lb
order first inf: vip lb
commit
"""
HAPROXY = """\
global
  stats socket /run/haproxy/admin.sock level admin
  maxconn 2000
defaults
  mode tcp
  timeout connect 10s
  timeout client 1h
  timeout server 1h
"""


class Cluster:
    def __init__(self, network: Network, splice: str | None, interface: str = "eth0") -> None:
        self.network, self.interface = network, interface
        self.nodes = [self._new_node(number, splice) for number in (1, 2)]

    def _new_node(self, number: int, splice: str | None) -> Node:
        def wire(machine: Machine) -> None:
            self.network.plug(machine, 10 + number, self.interface)

        node = Node(number, self.network.on_segment(10 + number), wire)
        node.splice = splice
        return node

    def listen(self, name: str, port: int, server: str, *lines: str, options: str = "") -> str:
        """A section of haproxy.cfg."""
        return "\n  ".join([f"listen {name}", f"bind {'::' if self.network.ipv6 else ''}:{port}", *lines,
                            f"server s {server} {options}\n"])

    def start(self, sections: Sequence[str], parameters: str = "") -> None:
        """Starts both nodes with these sections of haproxy.cfg, and these further parameters of IPaddr2."""
        self._sections = sections
        for node in self.nodes:
            self._configure(node)
        if "protection=" not in parameters and any(node.splice == "on" for node in self.nodes):
            parameters += " protection=on"
        self.boot(RESOURCES.format(ip=self.network.floating, prefix=self.network.prefix, parameters=parameters))

    def _configure(self, node: Node) -> None:
        node.write(COROSYNC_CONF, COROSYNC)
        node.write(HAPROXY_CFG, "".join([HAPROXY, *self._sections]))

    def replace_dead(self) -> None:
        """A new machine takes the place of a dead node. Nothing is protected while a node is alone."""
        for index, dead in enumerate(self.nodes):
            if not dead.daemon:
                node = self.nodes[index] = self._new_node(index + 1, dead.splice)
                self._configure(node)
                node.start_daemon()
                self._await_rest()

    def boot(self, resources: str) -> None:
        for node in self.nodes:
            node.start_daemon()
        self.await_both()
        self.crm("configure", text=resources)
        self.await_active()
        # The nodes exchange what they can do once a second, and no command shows the end of that.
        time.sleep(1.5)

    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.daemon]

    def crm(self, *words: str, text: str = "") -> str:
        return self.running()[0].buoy("crm", *words, text=text)

    def status(self) -> str:
        return "".join(node.buoy("crm", "status", check=False) for node in self.running()[:1])

    def await_both(self) -> None:
        require(40, lambda: all("Online: [ n1 n2 ]" in node.buoy("crm", "status", check=False) for node in self.nodes),
                "both nodes are online")

    def await_active(self, wanted: Node | None = None) -> Node:
        """Waits until one node runs the floating IP and the balancer."""
        found: list[Node] = []

        def look() -> bool:
            places = re.findall(r"\):\s+Started (n\d)", self.status())
            found[:] = [node for node in self.running()
                        if places == [node.name] * 2 and wanted in (None, node) and node.balancer_pid()]
            return bool(found)

        require(40, look, f"{wanted.name if wanted else 'a node'} is active")
        return found[0]

    def other(self, node: Node) -> Node:
        return self.nodes[1 - self.nodes.index(node)]

    def protected(self) -> tuple[int, int]:
        """How many connections are protected, and how many are open."""
        found = re.search(rf"{re.escape(self.network.floating)}\s.*\s(\d+) of (\d+)$", self.status(), re.MULTILINE)
        return (int(found[1]), int(found[2])) if found else (0, 0)

    def reasons(self) -> str:
        """What status says about the unprotected connections."""
        found = re.search(r"\d+ of \d+\n((?:[ \t]+\S.*\n)*)", self.status().partition("Protected Connections:")[2])
        return found[1] if found else ""

    def move(self) -> None:
        target = self.other(self.await_active())
        self.crm("resource", "move", "vip", target.name)
        self.await_active(target)
        self.crm("resource", "clear", "vip")

    def reload(self) -> None:
        node = self.await_active()
        before = node.balancer_pid()
        node.buoy("crm", "resource", "reload", "lb")
        require(30, lambda: node.balancer_pid() not in (None, before), "a new balancer runs")

    def failover(self) -> None:
        """The active node loses its power."""
        node = self.await_active()
        node.cut_power()
        self.await_active(self.other(node))

    def kill_balancer(self) -> None:
        node = self.await_active()
        if not (before := node.balancer_pid()):
            raise Failure("the balancer does not report its PID")
        node.shell(f"kill -KILL {before}")
        require(40, lambda: (now := self.await_active()) is not node or now.balancer_pid() != before,
                "a new balancer runs")

    def kill_daemon(self) -> None:
        """The daemon crashes and is started again, as by systemd."""
        node = self.await_active()
        node.stop_daemon("KILL")
        time.sleep(0.3)
        node.start_daemon()
        self._await_rest()

    def restart_in_maintenance(self) -> None:
        node = self.await_active()
        self.crm("-w", "configure", "property", "maintenance-mode=true")
        node.stop_daemon()
        node.start_daemon()
        self._await_rest()
        self.crm("-w", "configure", "property", "maintenance-mode=false")
        self._await_rest()

    def _await_rest(self) -> None:
        self.await_both()
        self.running()[0].buoy("crm_resource", "--wait")
        self.await_active()
