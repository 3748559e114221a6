"""
The network, the servers and the machines of a situation.

    client -- outside (9) -- router -- front (1) -- nodes -- back (2), with "two" and "bare": ring, servers, witness
    servers --  farm (8)  --/      \\-- uplink (3), with "bgp2"
"""
import contextlib
import shlex
import socket
import threading

from .. import traffic
from ..faults import Cluster
from ..machine import Machine
from ..network import Host, Switch
from ..owners import Probe
from ..stack import RELEASES, Rival, Stack, release
from ..system import WORK, Failure, each, require
from .situation import Situation

FRONT, BACK, UPLINK, PODS, ANNOUNCED, FARM, OUTSIDE = 1, 2, 3, 4, 7, 8, 9
ROUTER, SERVERS, CLIENT, WITNESS, ASKER, SPARE, FLOATING = 254, 8, 9, 10, 11, 20, 100
SERVER_PORTS, CANARY_PORT = {"tcp": 7001, "http": 7002}, 7009
# With several backends. Nothing listens on the spare port.
MINOR_PORT, STATISTICS_PORT, MINOR_SERVER_PORT, SPARE_SERVER_PORT = 8081, 8404, 7003, 7004
# The servers also respond on ports that are so much higher, where they stand for those of another deployment.
OTHER_SERVERS = 10
NODE_AS, ROUTER_AS = 65001, 65000
DHCP_HOOK = """#!/bin/sh
case $1 in bound | renew) ip address replace "$ip/24" brd + dev eth0 valid_lft "$lease" preferred_lft "$lease" ;; esac
"""


class Site(Cluster):
    def __init__(self, situation: Situation, stack: Stack, serves: bool = True) -> None:
        """Without `serves`, the servers' host stays empty."""
        super().__init__(stack)
        self.situation = s = situation
        self.ipv6 = s.addressing == "ipv6"
        self.bits, self.inner = 64 if self.ipv6 else 24, BACK if s.network in ("two", "bare") else FRONT
        self.floating = [self.address(ANNOUNCED if s.is_routed else FRONT, FLOATING + i) for i in range(s.ips)]
        self.networks = sorted({FRONT, self.inner, UPLINK if s.network == "bgp2" else FRONT})
        self.segments = {network: Switch(f"switch{network}") for network in (*self.networks, FARM, OUTSIDE)}
        self.switches, self.front = [self.segments[n] for n in self.networks], self.segments[FRONT]
        self.uplinks = [network for network in self.networks if network != BACK]
        self.pods: dict[Machine, Host] = {}
        self.acknowledged: list[tuple[str, str, float]] = []  # the kind of change, its name, and when it was asked for
        self.findings: dict[str, str] = {}
        self._asking = threading.Lock()
        self._add_router()
        self.client = self.attach(Host("client"), FRONT if s.clients == "segment" else OUTSIDE, CLIENT)
        if s.long_arp:
            for host, interface in (self.router, f"net{FRONT}"), (self.client, "eth0"):
                host.sysctl(*(f"ipv{v}/neigh/{interface}/base_reachable_time_ms=14400000" for v in (4, 6)))
        self.front.plug(asker := Host("asker"), "eth0")
        self.probe = Probe(asker, "eth0", self.floating[0], self.address(FRONT, ASKER))
        self.server_addresses = [self.address(self.inner, n + 1) for n in range(s.nodes)]
        if s.servers in ("segment", "routed"):
            network = FARM if s.servers == "routed" else self.inner
            self.servers = self.attach(Host("servers"), network, SERVERS)
            if serves:
                traffic.serve(self.servers, self.address(network, SERVERS), **SERVER_PORTS)
            self.server_addresses = [self.address(network, SERVERS)] * 2
            if s.needs_server_host():
                ports = {MINOR_SERVER_PORT: SERVER_PORTS["tcp"]} | {p + OTHER_SERVERS: p for p in SERVER_PORTS.values()}
                self.servers.rules("prerouting", *(f"meta l4proto {{ tcp, udp }} th dport {alias} redirect to {port}"
                                                   for alias, port in ports.items()), kind="nat", priority=-100)
        old = Stack(release(RELEASES[-1])) if s.released and not isinstance(stack, Rival) else stack
        self.nodes = [Machine(f"n{n}", n, self._wire, (old if n == 2 else stack).layers())
                      for n in range(1, s.nodes + 1)]
        each(self._boot, self.nodes)

    def address(self, network: int, host: int) -> str:
        return f"fd00:{network}::{host}" if self.ipv6 else f"10.0.{network}.{host}"

    def own(self, network: int, host: int) -> str:
        return f"{self.address(network, host)}/{self.bits}"

    def attach(self, host: Host, network: int, number: int) -> Host:
        self.segments[network].plug(host, "eth0", self.own(network, number))
        host.ip(f"route add default via {self.address(network, ROUTER)}")
        return host

    def _add_router(self) -> None:
        s, self.router = self.situation, Host("router")
        self.router.forward()
        if s.network in ("bgp", "bgp2"):
            self.router.sysctl("ipv4/conf/all/send_redirects=0", "ipv4/conf/default/send_redirects=0")
        for network, switch in self.segments.items():
            switch.plug(self.router, f"net{network}", self.own(network, ROUTER))
        if s.nat:
            self.router.rules("postrouting", f"iifname net{OUTSIDE} masquerade", kind="nat", priority=100)
        if s.addressing == "dhcp":
            (conf := WORK / "udhcpd.conf").write_text(
                f"interface net{FRONT}\nstart 10.0.1.200\nend 10.0.1.210\noption lease 60\nlease_file {WORK}/leases\n"
                + "".join(f"static_lease 02:00:00:00:01:0{n} {self.address(FRONT, n)}\n" for n in range(1, 6)))
            self.router.spawn("busybox", "udhcpd", "-f", conf)
        if s.is_routed:
            channel = "ipv6" if self.ipv6 else "ipv4"
            (conf := WORK / "bird.conf").write_text(
                "router id 10.0.0.1; protocol device {} "
                f"protocol kernel {{ {channel} {{ export all; }}; }}" + "".join(
                    f"protocol bgp {{ local as {ROUTER_AS}; neighbor {self.address(uplink, n + 1)} as {NODE_AS}; "
                    f"passive; hold time 90; error wait time 1, 2; {channel} {{ import all; export none; }}; }}"
                    for uplink in self.uplinks for n in range(s.nodes)))
            self.router.spawn("bird", "-f", "-c", conf, "-s", WORK / "bird.ctl")

    def default_routes(self) -> list[str]:
        return [f"default via {self.address(uplink, ROUTER)} dev eth{i} onlink metric {100 + i}"
                for i, uplink in enumerate(self.uplinks)]

    def _wire(self, node: Machine) -> None:
        s = self.situation
        node.sysctl(*(f"ipv{v}/conf/default/ignore_routes_with_linkdown=1" for v in (4, 6) if s.network == "bgp2"),
                    "ipv4/conf/default/promote_secondaries=1")
        for i, network in enumerate(self.networks):
            has_none = network == FRONT and (s.network == "bare" or s.addressing == "dhcp")
            self.segments[network].plug(node, f"eth{i}", *[self.own(network, node.number)] * (not has_none),
                                        mac=f"02:00:00:00:0{network}:0{node.number}")
        node.ip(*(f"route add {route}" for route in self.default_routes()))
        if self.inner == BACK:
            node.ip(f"route add {self.own(FARM, 0)} via {self.address(BACK, ROUTER)}")
        if "masqueraded" in (s.clients, s.servers):
            self._add_pod(node)

    def _add_pod(self, node: Machine) -> None:
        """As a container runtime would, with published ports."""
        pod = self.pods[node] = Host(f"pod{node.number}")
        node.forward()
        node.ip(f"link add pod up type veth peer name eth0 netns {pod.path}", f"addr add {self.own(PODS, 1)} dev pod")
        pod.ip("link set eth0 up", f"addr add {self.own(PODS, 2)} dev eth0",
               f"route add default via {self.address(PODS, 1)}")
        self.masquerade(node)
        if self.situation.servers == "masqueraded":
            traffic.serve(pod, **SERVER_PORTS)

    def masquerade(self, node: Machine) -> None:
        node.rules("postrouting", "iifname pod masquerade", kind="nat", priority=100)
        for hook in ("prerouting", "output") if self.situation.servers == "masqueraded" else ():
            node.rules(hook, f"fib daddr type local tcp dport {set(SERVER_PORTS.values())} "
                       f"dnat {'ip6' if self.ipv6 else 'ip'} to {self.address(PODS, 2)}", kind="nat", priority=-100)

    def _boot(self, node: Machine) -> None:
        node.power_on()
        if self.situation.addressing == "dhcp":
            node.write("/etc/dhcp-hook", DHCP_HOOK, 0o755)
            node.enable("dhcp", "exec busybox udhcpc -f -i eth0 -T 1 -A 1 -s /etc/dhcp-hook")
            require(20, lambda: self.own(FRONT, node.number) in node.run("ip", "address"), "DHCP gives an address")
        if self.situation.network == "bare":
            # Linux drops an interface's routes with its last address. A network manager puts them back.
            node.enable("routes", f"trap exit TERM; while sleep 0.3; do [ -e /run/no-route ] || "
                        f"ip route replace {self.default_routes()[0]} 2>/dev/null; done; exit 1")
        if self.situation.servers == "nodes":
            node.enable("servers",
                        "exec " + shlex.join([*traffic.COMMAND, "servers", *map(str, SERVER_PORTS.values())]))

    def owners(self) -> list[Machine]:
        """The nodes to which clients can be sent."""
        if not self.situation.is_routed:
            with self._asking:
                return [node for number in self.probe.ask() for node in self.nodes if node.number == number]
        route = self.router.run("ip", "route", "get", self.floating[0], check=False)
        return [n for n in self.nodes if any(f"via {self.address(u, n.number)} " in route for u in self.uplinks)]

    def could_serve(self, node: Machine) -> bool:
        """Measured, not predicted: the node reaches a server, and the client reaches the node."""
        if not node.is_on() or node in self.excused or traffic.SLOW.exists():
            return False
        is_bare = self.situation.network == "bare"
        number = node.number + SPARE * is_bare
        with contextlib.suppress(Failure), contextlib.ExitStack() as undo:
            if is_bare:
                node.ip(f"address add {self.own(FRONT, number)} dev eth0")
                undo.callback(node.ip, f"address del {self.own(FRONT, number)} dev eth0")
            canary = undo.enter_context(node.socket(self.floating[0]))
            canary.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            canary.bind(("", CANARY_PORT))
            canary.listen()
            return (any(each(lambda server: _reaches(node, server, SERVER_PORTS["tcp"]), self.server_addresses))
                    and any(each(lambda u: _reaches(self.client, self.address(u, number), CANARY_PORT), self.uplinks)))
        return False


def _reaches(host: Host, address: str, port: int) -> bool:
    with host.socket(address) as probe:
        probe.settimeout(1.2)
        return probe.connect_ex((address, port)) == 0
