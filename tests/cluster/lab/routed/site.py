"""Nodes that share no segment: each has a network of its own behind one router, and so have client and server."""
import json
import re
import sys
import time
from collections import Counter
from pathlib import Path

from . import frr
from ..network import Host, Switch
from ..node import Node
from ..stack import COROSYNC_CONF, corosync_conf
from ..system import require, until

PROTECTED, PLAIN, SERVER_PORT, TUNNEL_PORT = 6000, 6001, 7000, 5416
CLIENT, SERVER = 101, 102
NODE_AS, ROUTER_AS, HOLD_SECONDS = 65001, 65000, 90
FLOWS = [sys.executable, "-IB", str(Path(__file__).with_name("flows.py"))]
Counts = Counter[str]


class Speaker(Node):
    def start_frr(self, speaker: str, configuration: str) -> None:
        (self.root / "run/frr.conf").write_text(configuration)
        self.shell("set -e\n" + frr.start_script(speaker))

    def start_bird(self) -> None:
        self.shell("mkdir -p /run/bird; bird -P /run/bird/pid")

    def cpu_seconds(self) -> float:
        """Of all its processes that are alive."""
        tasks = Path(f"/proc/{self.init()}/root/proc").glob("[0-9]*/task/*/schedstat")
        return sum(int(task.read_text().split()[0]) for task in tasks) / 1e9


class RoutedLab:
    """`speaker` is "bird", "frr" or "frr10", on nodes and router. None: a provider sets the router's route."""

    def __init__(self, speaker: str | None, count: int = 2, ipv6: bool = False) -> None:
        self.speaker, self.count, self.ipv6 = speaker, count, ipv6
        self.floating = self.address(200, 9)
        self.switches: dict[int, Switch] = {}
        self.router = Speaker(0, "", lambda _: None)
        self.router.sysctl("ipv4/ip_forward=1", "ipv6/conf/all/forwarding=1", *(
            f"{family}/fib_multipath_hash_{setting}" for family in ("ipv4", "ipv6")
            for setting in ("fields=0x37", "policy=3")))
        self.router.rules("forward", f"udp dport {TUNNEL_PORT} counter")
        self.client, self.server = Host("client"), Host("server")
        self.plug(self.client, CLIENT)
        self.plug(self.server, SERVER)
        self.server.spawn(*FLOWS, "serve", str(SERVER_PORT))
        self.flows = self.client.spawn(*FLOWS, "client", self.floating, str(PROTECTED), str(PLAIN))
        self.nodes = [self.new_node(number) for number in range(1, count + 1)]
        self.start_router()
        self.problems: list[str] = []
        self.notes: list[str] = []

    def address(self, network: int, host: int) -> str:
        return f"fd09:{network}::{host}" if self.ipv6 else f"10.9.{network}.{host}"

    def plug(self, host: Host, network: int) -> None:
        """Each cable has a switch, so the router keeps its carrier, and its session, when a node loses its power."""
        bits, gateway = 64 if self.ipv6 else 24, self.address(network, 1)
        if network not in self.switches:
            self.switches[network] = Switch(f"switch{network}")
            self.switches[network].plug(self.router, f"net{network}", f"{gateway}/{bits}")
        self.switches[network].plug(host, "eth0", f"{self.address(network, 2)}/{bits}",
                                    mac=f"02:00:00:00:00:{network:02x}")
        host.ip(f"route add default via {gateway}")
        # Strict, as on RHEL: what comes out of the tunnel must pass it.
        host.sysctl("ipv4/conf/all/rp_filter=1")

    def new_node(self, number: int) -> Speaker:
        node = Speaker(number, self.address(number, 2), lambda machine: self.plug(machine, number))
        any_address = "::" if self.ipv6 else "0.0.0.0"
        node.write(COROSYNC_CONF, corosync_conf({f"n{n}": self.address(n, 2) for n in range(1, self.count + 1)},
                                                "token: 3000\ntoken_coefficient: 0", "wait_for_all: 0", False))
        server = f"  server s {self.address(SERVER, 2)}:{SERVER_PORT}\n"
        # A backend with a source keeps its sockets, as HTTP and TLS do.
        node.write("/etc/haproxy/haproxy.cfg", (
            "global\n  stats socket /run/haproxy/admin.sock level admin\n  maxconn 8000\n  nbthread 1\n"
            "defaults\n  mode tcp\n  timeout connect 10s\n  timeout client 1h\n  timeout server 1h\n"
            f"listen protected\n  bind {any_address}:{PROTECTED}\n{server}"
            f"listen plain\n  bind {any_address}:{PLAIN}\n  source {any_address}:0\n{server}").encode())
        gateway = self.address(number, 1)
        if self.speaker == "bird":
            node.buoy("init", "--no-invite", "--bgp", gateway, "--as", str(NODE_AS), "--peer-as", str(ROUTER_AS))
            node.start_bird()
        elif self.speaker in frr.VERSIONS:
            node.start_frr(self.speaker, frr.manual_lines(self.speaker, gateway)
                           + f"router bgp {NODE_AS}\n" + frr_neighbour(gateway, ROUTER_AS))
        node.start_daemon()
        return node

    def start_router(self) -> None:
        peers, channel = [node.address for node in self.nodes], "ipv6" if self.ipv6 else "ipv4"
        if self.speaker in frr.VERSIONS:
            self.router.start_frr(self.speaker, f"router bgp {ROUTER_AS}\n no bgp ebgp-requires-policy\n"
                                  + "".join(frr_neighbour(peer, NODE_AS) for peer in peers))
        elif self.speaker == "bird":
            (self.router.root / "run/bird.conf").write_text(
                "router id 10.9.0.1; protocol device {} "
                f"protocol kernel {{ merge paths; {channel} {{ export all; }}; }}"
                + "".join(f"protocol bgp {{ local as {ROUTER_AS}; neighbor {peer} as {NODE_AS}; passive; hold time "
                          f"{HOLD_SECONDS}; error wait time 1, 2; {channel} {{ import all; export none; }}; }}"
                          for peer in peers))
            self.router.shell("cp /run/bird.conf /etc/bird/bird.conf")
            self.router.start_bird()

    def configure(self, lines: str) -> None:
        self.await_ready()
        self.crm("configure", text=f"property stonith-enabled=no\n{lines}commit\n")
        self.await_ready()

    def running(self) -> list[Speaker]:
        return [node for node in self.nodes if node.daemon]

    def crm(self, *words: str, text: str = "") -> str:
        return self.running()[0].buoy("crm", *words, text=text)

    def status(self) -> str:
        return self.running()[0].buoy("crm", "status", check=False)

    def await_ready(self) -> None:
        """All nodes are online, can run everything, and nothing is under way."""
        def is_ready() -> bool:
            status = self.status()
            return "Online:" in status and not re.search("OFFLINE|UNCLEAN|pending|Not Ready", status)

        require(60, is_ready, "all nodes are ready")
        self.running()[0].buoy("crm_resource", "--wait")

    def next_hops(self, address: str | None = None) -> list[Speaker]:
        """Where the router sends packets for the floating IP."""
        route = self.router.run("ip", "-6" if self.ipv6 else "-4", "route", "show", address or self.floating)
        return [node for node in self.nodes if f"via {node.address} " in route]

    def await_hops(self, *nodes: Speaker, seconds: float = 20) -> None:
        require(seconds, lambda: set(self.next_hops()) == set(nodes),
                f"the router sends to {' '.join(node.name for node in nodes) or 'no node'}")

    def active(self) -> Speaker:
        require(30, lambda: len(self.next_hops()) == 1, "the router has one route")
        return self.next_hops()[0]

    def other(self, node: Speaker) -> Speaker:
        return self.nodes[(self.nodes.index(node) + 1) % self.count]

    def revive(self, dead: Speaker) -> Speaker:
        number = self.nodes.index(dead) + 1
        self.nodes[number - 1] = node = self.new_node(number)
        # The status shows a node as ready until its first check has ended.
        require(60, lambda: ":179" in node.run("ss", "-Htn", "state", "established"), f"{node.name} has a BGP session")
        self.await_ready()
        return node

    def ask(self, order: str = "") -> Counts:
        """The client's counts since the last order."""
        assert self.flows.stdin and self.flows.stdout
        print(order, file=self.flows.stdin, flush=True)
        return Counter(json.loads(self.flows.stdout.readline()))

    def open(self, each: int, protects: bool = True) -> None:
        """So many lasting connections of either kind, each with a request a second."""
        self.ask("rate 100")
        require(30, lambda: self.ask()["requests"], "clients are served")
        self.ask(f"load {2 * each}")

        def are_open() -> bool:
            time.sleep(0.5 + each / 500)
            return self.ask()["open"] == 2 * each or not self.ask(f"open {each}")

        require(90, are_open, f"{2 * each} connections are open")
        if protects and not until(30, lambda: self.protected() >= each, 0.5):
            self.problems.append(f"{self.protected()} of {each} connections are protected:\n{self.status()}")
        self.ask()

    def protected(self) -> int:
        return sum(int(count) for count in re.findall(r"\):\s+(\d+) of \d+$", self.status(), re.MULTILINE))

    def tunnelled(self) -> int:
        return int(re.findall(r"packets (\d+)", self.router.run("nft", "list", "table", "inet", "test"))[0])

    def expect(self, what: str, allowed: tuple[str, ...] = (), patience: float = 5) -> Counts:
        """Nothing has gone wrong for the client since the last order, but for the allowed counts."""
        time.sleep(1.5)
        counts = self.ask()
        faults = [name for name in (f"ended {PROTECTED}", f"ended {PLAIN}", "failed", "wrong bytes")
                  if counts[name] and name not in allowed]
        if faults or not counts["requests"] or counts["wait"] > patience:
            self.problems.append(f"{what}: {dict(counts)}")
        return counts

    def check(self, holds: object, problem: str) -> None:
        if not holds:
            self.problems.append(problem)


def frr_neighbour(address: str, number: int) -> str:
    return "".join(f" neighbor {address} {line}\n" for line in (
        f"remote-as {number}", f"timers {HOLD_SECONDS // 3} {HOLD_SECONDS}", "timers connect 1"))
