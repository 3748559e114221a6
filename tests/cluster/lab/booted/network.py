"""The example's network: nodes from .11 on, a client (.30), and one host for the servers (.1, and .21 to .23)."""
from collections.abc import Sequence
from pathlib import Path

from ..container import DEBIAN_12, Container
from ..machine import Machine
from ..network import Host, Switch
from ..owners import Probe
from ..system import WORK

# The example's interface and segment, and a second pair. Host numbers are the same on both and in IPv6.
SEGMENTS = {"enp0s3.41": "192.168.4.", "enp0s8": "192.168.5."}
PREFIX6, GATEWAY, ASKER = "fd00:4::", "192.168.4.1", 2


class Network:
    def __init__(self, interfaces: int = 1, ipv6: bool = False) -> None:
        self.is_bare, self.node_prefix, self.suite = False, "hapx-node0", DEBIAN_12
        self.segments, self.ipv6 = list(SEGMENTS.items())[:interfaces], ipv6
        self.switches = [Switch(f"switch{i}") for i in range(interfaces)]
        self.client, self.servers, self._asker = Host("client"), Host("servers"), Host("asker")
        for i, (_, prefix) in enumerate(self.segments):
            for host, numbers in (self.client, [30]), (self.servers, [1, 21, 22, 23]), (self._asker, list[int]()):
                self.switches[i].plug(host, f"eth{i}", *(f"{prefix}{n}/27" for n in numbers),
                                      *(f"{PREFIX6}{n}/64" for n in numbers if ipv6 and not i))

    def make_bare(self) -> None:
        """As in the example, the floating IP's interface gets no address. Nodes use the second segment and a router."""
        self.is_bare = True
        self.servers.sysctl("ipv4/ip_forward=1")

    def start_router(self, nodes: int, ecmp: bool = False) -> None:
        """The servers' host becomes the client's router, and takes BGP sessions from so many nodes."""
        (conf := WORK / "bird.conf").write_text(
            f"router id {GATEWAY}; protocol device {{}} "
            f"protocol kernel {{ {'merge paths;' * ecmp} ipv4 {{ export all; }}; }}" + "".join(
                f"protocol bgp {{ local {GATEWAY} as 65000; neighbor 192.168.4.1{number} as 65001; passive; hold time "
                "90; error wait time 1, 2; ipv4 { import all; export none; }; }" for number in range(1, nodes + 1)))
        self.servers.sysctl("ipv4/ip_forward=1", *(f"ipv4/conf/{i}/send_redirects=0" for i in ("all", "eth0")))
        if ecmp:
            self.servers.sysctl("ipv4/fib_multipath_hash_fields=0x37", "ipv4/fib_multipath_hash_policy=3")
        self.client.ip(f"route add default via {GATEWAY}")
        self.servers.spawn("bird", "-f", "-c", conf, "-s", WORK / "bird.ctl")

    def machine(self, number: int, layers: Sequence[Path] = (), bpf: bool = True) -> Container:
        """It is off."""
        node = Container(f"{self.node_prefix}{number}", number, self._wire, layers, bpf, self.suite)
        node.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(
            f"192.168.{4 + self.is_bare}.1{i} {self.node_prefix}{i}\n192.168.4.2{i} kube-mast0{i}\n"
            for i in (1, 2, 3)))
        ipv6 = f"iface {self.segments[0][0]} inet6 static\n address {PREFIX6}1{number}/64\n dad-attempts 0\n"
        node.write("/etc/network/interfaces", "".join(
            f"auto {nic}\niface {nic} inet static\n address {prefix}1{number}/27\n"
            for nic, prefix in self.segments) + ipv6 * self.ipv6)
        if self.is_bare:
            (front, _), (nic, prefix) = self.segments
            node.write("/etc/network/interfaces", f"auto {front} {nic}\niface {front} inet manual\n"
                       f"iface {nic} inet static\n address {prefix}1{number}/27\n gateway {prefix}1\n")
        return node

    def _wire(self, node: Machine) -> None:
        for i, (nic, _) in enumerate(self.segments):
            self.switches[i].plug(node, nic, mac=f"02:00:00:00:0{i}:0{node.number}")
            node.ip(f"link set {nic} down")

    def probe(self, address: str) -> Probe:
        """A node answers for a routed address too, though no client asks."""
        i = next((i for i, (_, prefix) in enumerate(self.segments) if address.startswith(prefix)), 0)
        return Probe(self._asker, f"eth{i}", address, f"{PREFIX6 if ':' in address else self.segments[i][1]}{ASKER}")
