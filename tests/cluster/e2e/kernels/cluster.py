"""Buoy on one or two guests, seen through the tools that an operator has."""
import contextlib
import functools
import os
import re
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from lab.network import Host, Switch
from lab.protection.peers import PORT, Peers, transfer
from lab.qemu.guest import PATIENCE, Guest, Hardware
from lab.qemu.images import ARM64
from lab.stack import HAPROXY_CFG, Stack, corosync_conf
from lab.system import LOGS, REPOSITORY, Failure, each, sh

from .streams import Stream, require_unbroken

HERE = Path(__file__).parent
FLOATING_IP = "192.168.4.20"
HOSTS = {"server": "192.168.4.21", "client": "192.168.4.29", "no-timestamps": "192.168.4.30"}
# A busy guest's clock runs many times slower than an idle one's. The token must outlast that, and a
# busy node must not hold it for long.
TOTEM = "token: 8000\nhold: 100\nconsensus: 1000"
STATE = ("crm status; ps; ip -br address; bpftool net show; tc -s filter show dev lan ingress; conntrack -L; "
         "nft list ruleset")


@functools.cache
def arm64_program() -> Path:
    """The build fetches files, so call this outside a sandbox first."""
    if given := os.environ.get("BUOY_ARM64"):
        return Path(given).resolve()
    sh(f"'{REPOSITORY}/packaging/portable.sh' arm64", seconds=1800)
    return REPOSITORY / "out/arm64/buoy"


def wait(node: Guest, problem: Callable[[], str | None]) -> None:
    """Until there is no problem. The limit is on the guest's clock, as Buoy's timers are."""
    end = node.uptime() + 30
    while found := problem():
        if node.uptime() > end:
            raise Failure(f"after 30 s: {found}")
        time.sleep(0.7)


class Cluster:
    def __init__(self, hardware: Sequence[Hardware]) -> None:
        switch, stack, self.peers, self.hosts = Switch(), Stack(), Peers(), {name: Host(name) for name in HOSTS}
        for name, host in self.hosts.items():
            switch.plug(host, "eth0", f"{HOSTS[name]}/27")
            # Without offloads on the last link the host's TCP verifies each checksum that a node has changed.
            switch.run("ethtool", "-K", name, "tx", "off")
            host.run("ethtool", "-K", "eth0", "rx", "off")
        self.hosts["no-timestamps"].sysctl("ipv4/tcp_timestamps=0")
        self.peers.serve(self.hosts["server"], HOSTS["server"])
        self.nodes = [Guest(f"node{n}", n, kind, switch, f"192.168.4.1{n}/27", stack.layers())
                      for n, kind in enumerate(hardware, 1)]
        for node in self.nodes:
            if node.hardware.processor == ARM64:
                node.write("/usr/bin/buoy", arm64_program().read_bytes(), 0o755)
            for path in HAPROXY_CFG, "/etc/nftables.conf":
                node.write(path, (HERE / Path(path).name).read_text())
            stack.start(node, corosync_conf({member.name: member.address for member in self.nodes}, TOTEM))
        each(Guest.power_on, self.nodes)
        first = self.nodes[0]
        wait(first, lambda: None if len(stack.online(first)) == len(hardware) else "not all nodes are online")
        first.shell("crm configure", text=(HERE / "cluster.crm").read_text())

    def connect(self, kind: str = "idle", host: str = "client", port: int = PORT, address: str = FLOATING_IP,
                seconds: float = 60) -> Stream:
        client = self.peers.dial(number := self.peers.expect(), self.hosts[host], address, port)
        try:
            server = self.peers.accepted(number, seconds)
        except Failure:
            client.abort()
            raise
        for source, sink in (client, server), (server, client):
            sink.socket.settimeout(PATIENCE)
            transfer(source, sink, 1)
        return Stream(client, server, kind, host)

    def checksum_errors(self) -> int:
        """The segments with a wrong checksum that the hosts have received."""
        return sum(int(host.run("nstat", "-asz", "TcpInCsumErrors").split()[-2]) for host in self.hosts.values())

    def other(self, node: Guest) -> Guest:
        return next(other for other in self.nodes if other is not node)

    def is_active(self, node: Guest) -> bool:
        return f" {FLOATING_IP}/" in node.shell("ip -4 address show dev lan")

    def wait_active(self, node: Guest) -> None:
        """The node has the floating IP, and its balancer has found that the server answers to that address."""
        def problem() -> str | None:
            try:
                with self.connect(seconds=5) as probe:
                    source = probe.server.socket.getpeername()[0]
                    return None if source == FLOATING_IP else f"the server's client is {source}"
            except (OSError, Failure) as error:
                return str(error)
        wait(node, lambda: None if self.is_active(node) else f"{node.name} does not have the floating IP")
        wait(node, problem)

    def move_to(self, node: Guest) -> None:
        """A planned move. Stickiness keeps the floating IP there."""
        previous = self.other(node)
        node.shell(f"crm node standby {previous.name}")
        try:
            self.wait_active(node)
        finally:
            node.shell(f"crm node online {previous.name}")

    @contextlib.contextmanager
    def protected(self, node: Guest, wanted: list[tuple[str, str]], port: int = PORT) -> Iterator[list[Stream]]:
        """New streams, by kind and client. They are protected, and the only ones that the status counts."""
        # Else the count of earlier streams could be taken for that of the new ones.
        self._wait_count(node, [])
        with contextlib.ExitStack() as opened:
            streams = [opened.enter_context(self.connect(kind, host, port)) for kind, host in wanted]
            self._wait_count(node, streams)
            yield streams

    def _wait_count(self, node: Guest, streams: list[Stream]) -> None:
        def problem() -> str | None:
            require_unbroken(streams)
            line = re.search(rf"{re.escape(FLOATING_IP)}\s.*\s(\d+ of \d+)\s*$", node.shell("crm status"), re.M)
            found, count = line[1] if line else "0 of 0", len(streams)
            return None if found == f"{count} of {count}" else f"{found} are protected, not {count} of {count}"
        wait(node, problem)

    def save_state(self, title: str) -> None:
        for node in filter(Guest.is_on, self.nodes):
            with open(LOGS / f"{node.name}-state.log", "a") as file:
                file.write(f"--- {title}\n" + node.attempt(f"set +e; {STATE}")[1])
