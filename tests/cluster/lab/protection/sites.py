"""The network around the nodes: a switch, and the sites of clients and servers.

A routed site:   switch -- near router == narrow link == far router -- host
The addresses of the segment are those of examples/seed.
"""
from dataclasses import dataclass, fields

from ..network import Host, Switch

SERVER_PORTS = "7000-7001"
MOST_SITES = 10


@dataclass(frozen=True)
class Traits:
    """What sets a site apart from a Linux host on the nodes' segment."""
    routed: bool = False
    nat: bool = False  # masquerading both ways, and port forwarding to a server
    narrow: bool = False  # MTU 1400 between the routers, which do not clamp the MSS
    fragments: bool = False  # the host sends IPv4 without DF
    no_icmp: bool = False  # the host never learns that a packet was too big
    loss: int = 0  # every Nth packet is lost
    reorder: int = 0  # every Nth packet takes a slow queue
    firewall: bool = False  # stateful, on the near router
    no_timestamps: bool = False
    no_sack: bool = False
    no_scaling: bool = False
    ecn: bool = False
    mtu: int = 0  # of the host's own interface: a smaller MSS

    def has_routers(self) -> bool:
        return bool(self.routed or self.nat or self.narrow or self.loss or self.reorder or self.firewall)

    def __str__(self) -> str:
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        return ",".join(name if value is True else f"{name}={value}" for name, value in values.items() if value) \
            or "plain"


@dataclass
class Site:
    traits: Traits
    host: Host
    address: str  # at which the nodes reach it
    near: Host | None = None
    far: Host | None = None


class Network:
    def __init__(self, ipv6: bool = False) -> None:
        self.ipv6 = ipv6
        self.prefix = 64 if ipv6 else 27
        self.floating = self.on_segment(20)
        self.switch = Switch()
        self._sites = 0

    def on_segment(self, number: int) -> str:
        return f"fd00:4::{number}" if self.ipv6 else f"192.168.4.{number}"

    def plug(self, host: Host, number: int, interface: str = "eth0") -> str:
        """Connects a host to the switch. Site N is behind address N, if it has routers."""
        self.switch.plug(host, interface, f"192.168.4.{number}/27", *[f"{self.on_segment(number)}/64"] * self.ipv6,
                         mac=f"02:00:00:00:04:{number:02}")
        host.ip(*(f"route add {self._behind(site)} via {self.on_segment(site)}"
                  for site in range(1, MOST_SITES + 1) if site != number))
        return self.on_segment(number)

    def site(self, traits: Traits = Traits()) -> Site:
        self._sites += 1
        assert self._sites <= MOST_SITES
        number, host = self._sites, Host(f"host{self._sites}")
        site = self._route(number, host, traits) if traits.has_routers() else \
            Site(traits, host, self.plug(host, number))
        host.sysctl(f"ipv4/tcp_timestamps={int(not traits.no_timestamps)}", f"ipv4/tcp_sack={int(not traits.no_sack)}",
                    f"ipv4/tcp_window_scaling={int(not traits.no_scaling)}", f"ipv4/tcp_ecn={1 if traits.ecn else 2}",
                    f"ipv4/ip_no_pmtu_disc={int(traits.fragments)}")
        if traits.mtu:
            # Only TCP's offer shrinks. A smaller MTU would make the veth pair drop large packets without a word.
            mss = traits.mtu - (60 if self.ipv6 else 40)
            via = f"via {self._link(number, 2, 1)}" if traits.has_routers() else ""
            host.ip(f"route add {self.floating} {via} dev eth0 advmss {mss} mtu {traits.mtu}",
                    *(f"route add {self.on_segment(node)} {via} dev eth0 advmss {mss} mtu {traits.mtu}"
                      for node in (11, 12)))
        if traits.no_icmp:
            host.rules("input", "icmp type destination-unreachable drop", "icmpv6 type packet-too-big drop")
        return site

    def _behind(self, site: int) -> str:
        return f"fd00:10:{site}::/48" if self.ipv6 else f"10.{site}.0.0/16"

    def _link(self, site: int, link: int, end: int) -> str:
        return f"fd00:10:{site}:{link}::{end}" if self.ipv6 else f"10.{site}.{link}.{end}"

    def _cable(self, site: int, link: int, inner: Host, outer: Host, mtu: int) -> None:
        prefix = 64 if self.ipv6 else 24
        inner.ip(f"link add out up mtu {mtu} type veth peer name eth0 mtu {mtu} netns {outer.path}",
                 f"address add {self._link(site, link, 1)}/{prefix} dev out")
        outer.ip(f"address add {self._link(site, link, 2)}/{prefix} dev eth0", "link set eth0 up",
                 f"route add default via {self._link(site, link, 1)}")

    def _route(self, number: int, host: Host, traits: Traits) -> Site:
        near, far = Host(f"near{number}"), Host(f"far{number}")
        for router in near, far:
            router.forward()
        outside, inside = self.plug(near, number), self._link(number, 2, 2)
        self._cable(number, 1, near, far, 1400 if traits.narrow else 1500)
        self._cable(number, 2, far, host, 1500)
        near.ip(f"route add {self._behind(number)} via {self._link(number, 1, 2)}")
        # With offloads a veth pair neither cuts segments nor computes checksums, so nobody would see a wrong one.
        near.run("ethtool", "-K", "out", "tx", "off")
        host.run("ethtool", "-K", "eth0", "tx", "off")
        if traits.nat:
            family = "ip6" if self.ipv6 else "ip"
            near.rules("prerouting", f"iifname eth0 tcp dport {SERVER_PORTS} dnat {family} to {inside}",
                       kind="nat", priority=-100)
            near.rules("postrouting", "masquerade", kind="nat", priority=100)
        if traits.firewall:
            near.sysctl("netfilter/nf_conntrack_tcp_loose=0")
            near.rules("forward", "ct state invalid drop")
        if traits.loss:
            # Nobody repeats a reset, so its loss would make an outcome a matter of luck.
            far.rules("forward", f"tcp flags & rst == 0 numgen inc mod {traits.loss} == {traits.loss - 1} drop")
        if traits.reorder:
            far.rules("postrouting", f"tcp flags & rst == 0 numgen inc mod {traits.reorder} == 0 meta priority set 1:2")
            for interface in "eth0", "out":
                far.tc(f"qdisc add dev {interface} root handle 1: htb",
                       f"class add dev {interface} parent 1: classid 1:2 htb rate 4mbit burst 1 cburst 1")
        return Site(traits, host, outside if traits.nat else inside, near, far)


def add_firewall(node: Host) -> None:
    """The usual stateful firewall of a server. It also drops invalid packets on their way out."""
    node.rules("input", "meta l4proto ipv6-icmp accept", "ct state invalid drop", "ct state established,related accept",
               "iif lo accept", "meta l4proto { icmp, igmp, udp } accept", "tcp dport 6000-7999 accept", "drop")
    node.rules("output", "meta l4proto tcp ct state invalid drop")
