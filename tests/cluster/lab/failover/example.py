"""The example's pair with its servers, a crowd of clients, and a host that asks every 2 ms who owns the floating IP."""
import os
import re
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from .. import traffic
from ..booted.network import GATEWAY, PREFIX6, Network
from ..known import Broken
from ..machine import Machine
from ..node import Node
from ..owners import Probe
from ..stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, Stack
from ..system import LOGS, PROGRAM, REPOSITORY, Failure, each, now, require
from .crowd import Crowd, Tally

ADDRESS, CLUSTER_CRM, USUAL = "virtual-ip-resource", "/root/cluster.crm", dict(stream=25, idle=25)
# Longer than two leases, and than the search for late connections after a move.
SETTLE = 2.5
# Longer than the token, and than TCP's back-off after an outage.
BACK_OFF = 6


def rounds(usual: int = 3) -> range:
    """Of an event on one cluster."""
    return range(int(os.environ.get("BUOY_ROUNDS", usual)))


class Example:
    """The nodes are on, and no daemon runs yet. `token` is in ms, and `splice` is that of `Node`."""

    def __init__(self, token: int | None = None, ipv6: bool = False, splice: str | None = "off") -> None:
        network, self.stack, self.ipv6 = Network(ipv6=ipv6), Stack(), ipv6
        self.switch, self.client = network.switches[0], network.client
        self.floating = f"{PREFIX6}20" if ipv6 else "192.168.4.20"
        self.nodes = [Node(number, f"192.168.4.1{number}", self._wire) for number in (1, 2)]
        for node in self.nodes:
            node.splice = splice
            node.write(AUTHKEY, bytes(range(256)), 0o400)
            for path in COROSYNC_CONF, HAPROXY_CFG, CLUSTER_CRM:
                node.write(path, (REPOSITORY / "examples/seed" / Path(path).name).read_text())
            (LOGS / f"{node.name}-corosync.log").symlink_to(node.file("/var/log/corosync/corosync.log"))
        if splice == "on":
            self.edit(CLUSTER_CRM, " ip=", " protection=on ip=")
        if token:
            self.edit(COROSYNC_CONF, r"token: 3000\n.*_const: 10", f"token: {token}")
        if ipv6:
            self.edit(HAPROXY_CFG, r"\*:6443", ":::6443")
            self.edit(CLUSTER_CRM, "ip=.*=27", f"ip={self.floating} nic=enp0s3.41 cidr_netmask=64")
        each(lambda i: traffic.serve(network.servers, f"192.168.4.2{i}", *[f"{PREFIX6}2{i}"] * ipv6), "123")
        network.servers.spawn(PROGRAM, "lab", "dns", f"{GATEWAY}:53", *(f"kube-mast0{i}=192.168.4.2{i}" for i in "123"))
        self.crowds: list[Crowd] = []
        self.held, self.seen, self.began = 0, Tally(), now()
        self._replies: dict[tuple[int, ...], float] = {}
        threading.Thread(target=self._ask, args=[network.probe(self.floating)], daemon=True).start()

    def _wire(self, node: Machine) -> None:
        self.switch.plug(node, "enp0s3.41", f"192.168.4.1{node.number}/27",
                         *[f"{PREFIX6}1{node.number}/64"] * self.ipv6, mac=f"02:00:00:00:00:0{node.number}")

    def _ask(self, probe: Probe) -> None:
        while True:
            if hosts := probe.ask(0.002):
                self._replies.setdefault(tuple(hosts), now())

    def replies(self) -> set[tuple[int, ...]]:
        """Each set of hosts that has answered one request for the floating IP in this interval."""
        return set(self._replies)

    def edit(self, path: str, pattern: str, new: str) -> None:
        for node in self.nodes:
            text, count = re.subn(pattern, new, node.file(path).read_text())
            assert count, f"{path} has no '{pattern}'"
            node.write(path, text)

    def install(self, program: Path, *nodes: Node) -> None:
        """As a package manager does: a new file takes the place of the one that runs."""
        for node in nodes:
            node.write("/usr/bin/buoy", program.read_bytes(), 0o755)

    def start(self, *nodes: Node) -> None:
        each(Node.power_on, nodes)
        each(Node.start_daemon, nodes)
        self.settle()

    def restart(self, node: Node) -> None:
        node.stop_daemon()
        self.start(node)

    def configure(self) -> None:
        self.start(*self.nodes)
        self.nodes[0].shell(f"crm configure <{CLUSTER_CRM}")

    def run(self, held: Mapping[str, int] = USUAL) -> "Example":
        self.configure()
        self.wait(lambda: len(self.owners()) == 1, "one node has the floating IP")
        self.settle()
        self.connect(held)
        return self

    def connect(self, held: Mapping[str, int], address: str = "", interval: float = 0.005) -> None:
        """One more client process, with its own descriptor limit."""
        self.crowds.append(Crowd(self.client, address or self.floating, held, interval))
        self.held += sum(held.values())
        # Each look tries all idle connections, so none is taken before they can be open.
        time.sleep(sum(held.values()) / 1000)
        self.await_reconnected(0)
        self.await_service()
        self.begin()

    def crm(self, node: Node, words: str) -> None:
        node.shell(f"crm {words} && crm_resource --wait")

    def standby(self) -> tuple[Node, Node]:
        """Of the active node. Returns it and its successor."""
        active, passive = self.roles()
        self.crm(active, f"node standby {active.name}")
        assert self.owners() == [passive], f"the floating IP has not moved to {passive.name}"
        return active, passive

    def owners(self) -> list[Node]:
        return [node for node in self.nodes if node.is_on() and f" {self.floating}/" in node.run("ip", "address")]

    def roles(self) -> tuple[Node, Node]:
        """The active node and the passive one."""
        if len(owners := self.owners()) != 1:
            raise Failure(f"{len(owners)} nodes have the floating IP")
        return owners[0], self.nodes[2 - owners[0].number]

    def logs(self) -> str:
        return "".join(log.read_text() for log in LOGS.glob("n[12]*.log") if log.exists())

    def metric(self, node: Node, name: str) -> int:
        return sum(map(int, re.findall(rf"(?m)^{name}\b.* (\d+)$", node.attempt("buoy metrics")[1])))

    def wait(self, condition: Callable[[], object], what: str) -> None:
        require(60 if self.held > 1000 else 30, condition, what, 0.1)

    def shows(self, node: Node, command: str, pattern: str) -> None:
        self.wait(lambda: re.search(pattern, node.attempt(command)[1]), f"{node.name}: {command} shows '{pattern}'")

    def settle(self) -> None:
        """Both nodes are members, and have nothing left to do."""
        for node in self.nodes:
            self.shows(node, "crm_mon -1", r"Online: \[ n1 n2 ]|: standby\n.*Online: ")
        for node in self.nodes:
            node.shell("crm_resource --wait")

    def await_owner(self, node: Node) -> None:
        self.wait(lambda: self.owners() == [node], f"{node.name} has the floating IP")

    def await_protected(self, node: Node) -> None:
        self.wait(lambda: self.metric(node, "buoy_protected_connections") >= self.held, "all connections are protected")

    def await_service(self) -> None:
        self.wait(lambda: (seen := self._look()).served and not seen.failed, "requests are served")

    def await_reconnected(self, ended: int) -> None:
        self.wait(lambda: not self._look().ended and len(self.seen.ended) >= ended and self._are_all_open(),
                  f"{ended} connections have ended, and {self.held} are open")

    def _are_all_open(self) -> bool:
        return sum(crowd.alive for crowd in self.crowds) == self.held

    def _look(self) -> Tally:
        self.seen += (seen := sum(map(Crowd.look, self.crowds), Tally()))
        return seen

    def begin(self) -> float:
        """A new interval. Nobody judges what came before."""
        self._look()
        self.seen, self._replies, self.began = Tally(), {}, now()
        return self.began

    def report(self, what: str) -> tuple[Tally, set[tuple[int, ...]]]:
        """Prints the interval's figures, and begins the next."""
        self._look()
        seen, replies, began = self.seen, self._replies, self.began
        self.seen, self._replies, self.began = Tally(), {}, now()
        print(f"{what}: {seen}", *(f"new owner after {1000 * (at - began):.0f} ms" for at in [*replies.values()][1:]),
              sep="; ")
        return seen, set(replies)

    def judge(self, what: str, may_fail: bool = False, ended: int | None = 0) -> Tally:
        """Reports. Requests `may_fail`, and so many long-lived connections must have `ended`; None: any number."""
        seen, replies = self.report(what)
        checks = {
            "two-owners": any(len(hosts) > 1 for hosts in replies),
            "unowned": not replies and self.owners(),
            "wrong-bytes": "WrongBytes" in seen.failed + seen.ended,
            "failed": not may_fail and (seen.failed or not seen.served),
            "ended": ended not in (None, len(seen.ended)) or not self._are_all_open(),
            # The daemon's unit would hide a crash. 137 is SIGKILL.
            "exited": re.search(r"has exited with status (?!0|137)", self.logs())}
        if broken := [promise for promise, is_broken in checks.items() if is_broken]:
            raise Broken(dict.fromkeys(broken, f"{what}: {seen}; {' '.join({*seen.failed, *seen.ended})}"))
        return seen

    def nothing_lost(self, what: str) -> None:
        time.sleep(traffic.REQUEST_PATIENCE)
        self.judge(what)
