"""Any number of nodes and floating IPs on one segment, with a host for the clients and one for the servers."""
import contextlib
import functools
import ipaddress
import random
import re
import time
from collections.abc import Callable, Sequence
from multiprocessing.connection import Connection
from pathlib import Path

from .. import stack
from ..machine import Machine
from ..network import Host, Switch
from ..system import each, now, require
from . import load

CLIENTS, SERVERS = [f"10.7.0.{n}" for n in range(1, 33)], [f"10.7.0.{n}" for n in range(101, 109)]
HTTP, TCP, BESIDE, SERVER_PORT = 80, 6443, 81, 8000
# Many machines allow a process 20,000 descriptors.
PER_PROCESS = 12_500
SERVER_LINES = "".join(f"  server s{n} {address}:{SERVER_PORT} check\n" for n, address in enumerate(SERVERS))
CONFIG = f"""global
  stats socket {stack.RUNTIME_API} level admin
  LIMITS
defaults
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen api
  bind :{TCP}
  mode tcp
{SERVER_LINES}listen web
  bind :{HTTP}
  mode http
{SERVER_LINES}"""


class Site:
    def __init__(self, connections: int = 0) -> None:
        # Otherwise each node would walk through the sockets of all hosts. Linux 6.1 and later.
        with contextlib.suppress(OSError):
            Path("/proc/sys/net/ipv4/tcp_child_ehash_entries").write_text("65536")
        self.switch, self.clients, self.servers = Switch(), Host("clients"), Host("servers")
        with contextlib.suppress(OSError):
            self.switch.sysctl(*(f"bridge/bridge-nf-call-{kind}tables=0" for kind in ("ip", "ip6", "arp")))
        self.switch.plug(self.clients, "eth0", *(f"{address}/16" for address in CLIENTS))
        self.switch.plug(self.servers, "eth0", *(f"{address}/16" for address in SERVERS))
        self.connections, self.clusters = connections, 0
        self.serve(self.servers, SERVER_PORT)

    def serve(self, host: Host, port: int) -> None:
        for _ in range(1 + self.connections // PER_PROCESS):
            load.start(host, load.serve, port).recv()


class Cluster:
    """Buoy, or HAProxy with keepalived. It serves when it is made."""

    def __init__(self, site: Site, software: stack.Stack, nodes: int = 2, addresses: int = 1,
                 settings: str = "protection=auto", extend: Callable[[Machine], str] = lambda _: "") -> None:
        """
        `settings` are the floating IP's parameters, or lines of keepalived's instance. `extend` gives more sections for
        a node's haproxy.cfg, and writes the files that they name.
        """
        self.settings = settings
        site.clusters += 1
        self.site, self.number = site, site.clusters
        first = ipaddress.ip_address(f"10.7.{16 * self.number}.1")
        self.addresses = [str(first + n) for n in range(addresses)]
        self.nodes = [Machine(f"c{self.number}n{n}", n, self.wire, software.layers()) for n in range(1, nodes + 1)]
        # Protected connections count against maxconn, and need no descriptors.
        limits = f"maxconn {site.connections + 4000}" + "\n  ulimit-n 20000" * bool(site.connections)
        for node in self.nodes:
            node.write(stack.HAPROXY_CFG, CONFIG.replace("LIMITS", limits) + extend(node))
            node.power_on()
        if isinstance(software, stack.Keepalived):
            for node in self.nodes:
                software.start_haproxy(node)
                conf = stack.keepalived_conf(100 - node.number, self.addresses, settings, self.number)
                software.start(node, conf.replace("user root", "user root\ninterval 2"))
        else:
            conf = stack.corosync_conf({node.name: self.address_of(node) for node in self.nodes})
            each(functools.partial(software.start, conf=conf), self.nodes)
            software.await_members(self.nodes)
            self.nodes[0].shell("crm configure load update -", text=self.resources())
            require(120, lambda: self.nodes[0].shell("crm_mon -1").count("Started") > addresses, "all is started", 1)
        self.active = require(30, lambda: [node for node in self.nodes if self.has_all(node)], "a node is active")[0]
        self.passive = [node for node in self.nodes if node is not self.active]
        self.since = now()

    def address_of(self, node: Machine) -> str:
        return f"10.7.{self.number}.{node.number}"

    def wire(self, node: Machine) -> None:
        self.site.switch.plug(node, "eth0", f"{self.address_of(node)}/16")
        node.ip(f"route add default via {CLIENTS[0]}")

    def resources(self) -> str:
        return ("property stonith-enabled=no\n"
                f"primitive lb haproxy params conffile={stack.HAPROXY_CFG} op monitor interval=20\n") + "".join(
            f"primitive ip{n} IPaddr2 params ip={address} {self.settings} op monitor interval=20\n"
            f"colocation c{n} inf: ip{n} lb\norder o{n} Mandatory: ip{n} lb\n"
            for n, address in enumerate(self.addresses))

    def held(self, node: Machine) -> set[str]:
        return set(re.findall(r"inet ([\d.]+)", node.run("ip", "-4", "address"))) & set(self.addresses)

    def has_all(self, node: Machine) -> bool:
        return len(self.held(node)) == len(self.addresses)

    def request(self, traffic: load.Traffic) -> Connection:
        addresses = random.Random(1).sample(self.addresses, len(self.addresses))
        return load.start(self.site.clients, load.request, CLIENTS, addresses, traffic)

    def hold(self, port: int, count: int, settle: Callable[[int], object] = lambda _: None) -> list[Connection]:
        """`settle` gets the number of open connections after each client process, and may wait."""
        holders, targets = [], [(address, port) for address in self.addresses]
        for source, opened in zip(CLIENTS, range(0, count, PER_PROCESS)):
            holders.append(load.start(self.site.clients, load.hold, source, targets, min(PER_PROCESS, count - opened)))
            load.count(holders[-1:], "open")
            settle(min(opened + PER_PROCESS, count))
        return holders


def cpu_seconds(nodes: Sequence[Machine], with_scripts: bool = False) -> float:
    """Of the daemons and balancers, and on request of the programs that they have run."""
    total = 0.0
    for process in processes(nodes):
        with contextlib.suppress(OSError):
            total += sum(int(thread.read_text().split()[0]) for thread in process.glob("task/*/schedstat")) / 1e9
            if with_scripts:
                total += sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[13:15])) / 100
    return total


def megabytes(nodes: Sequence[Machine]) -> float:
    """Resident, with pages that processes share counted for each."""
    return sum(int((process / "statm").read_text().split()[1]) for process in processes(nodes)) * 4096 / 1e6


def own_megabytes(node: Machine) -> float:
    """What its control group cannot give back: anonymous memory and BPF maps."""
    total = 0
    for process in processes([node]):
        total += 1024 * int(re.findall(r"RssAnon:\s*(\d+)", (process / "status").read_text())[0])
        for descriptor in process.glob("fdinfo/*"):
            with contextlib.suppress(OSError):
                total += sum(map(int, re.findall(r"memlock:\s*(\d+)", descriptor.read_text())))
    return total / 1e6


def wake_ups(node: Machine) -> int:
    return sum(int(re.findall(r"\nvoluntary_ctxt_switches:\s*(\d+)", thread.read_text())[0])
               for process in processes([node]) for thread in process.glob("task/*/status"))


def processes(nodes: Sequence[Machine]) -> list[Path]:
    return [Path(f"/proc/{node.init()}/root/proc/{pid}") for node in nodes for pid, command in node.processes().items()
            if re.match(r"\S*(buoy|haproxy|keepalived) ", command)]


def share_of_core(nodes: Sequence[Machine], seconds: float) -> float:
    """For each node."""
    before = cpu_seconds(nodes)
    time.sleep(seconds)
    return (cpu_seconds(nodes) - before) / seconds / len(nodes)


def metric(node: Machine, name: str) -> float:
    """The sum over its labels."""
    return sum(map(float, re.findall(rf"(?m)^{name}\b.* (\S+)$", node.shell("buoy metrics"))))
