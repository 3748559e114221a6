"""A network drawn from a seed, with a cluster and servers on it."""
import random
from dataclasses import dataclass, replace

from .cluster import Cluster
from .peers import GREETING_PORT, PORT, Peers
from .sites import Network, Traits, add_firewall

CLIENTS, SERVERS = 4, 3
# Seconds. Far above any pause that is meant to be harmless there.
SHORT_TIMEOUT = 6
PROFILES = {"plain": (PORT, ()), "greeting": (GREETING_PORT, ()),
            "short-client": (PORT, (f"timeout client {SHORT_TIMEOUT}s",)),
            "short-server": (PORT, (f"timeout server {SHORT_TIMEOUT}s",))}


@dataclass(frozen=True)
class Layout:
    ipv6: bool
    node_firewall: bool
    clients: list[Traits]
    servers: list[Traits]

    def __str__(self) -> str:
        return ("IPv6" if self.ipv6 else "IPv4") + (", firewall on the nodes" if self.node_firewall else "")


def _draw_site(draw: random.Random, ipv6: bool, odd_options: float) -> Traits:
    def chance(probability: float) -> bool:
        return draw.random() < probability

    traits = Traits(no_timestamps=chance(odd_options), no_sack=chance(odd_options), no_scaling=chance(odd_options),
                    ecn=chance(odd_options), mtu=draw.choice((1280, 1450)) if chance(odd_options) else 0,
                    fragments=chance(0.15) and not ipv6)
    if chance(0.75):
        traits = replace(traits, routed=True, nat=chance(0.4), narrow=chance(0.3), firewall=chance(0.4),
                         loss=draw.randrange(60, 200) if chance(0.3) else 0,
                         reorder=draw.randrange(5, 40) if chance(0.3) else 0)
    # Behind its own narrow link, a host without ICMP hangs with any proxy.
    return replace(traits, no_icmp=chance(0.15) and not traits.narrow)


def draw_layout(seed: int) -> Layout:
    draw = random.Random(f"layout {seed}")
    ipv6 = draw.random() < 0.2
    return Layout(ipv6, draw.random() < 0.5, [_draw_site(draw, ipv6, 0.15) for _ in range(CLIENTS)],
                  [_draw_site(draw, ipv6, 0.04) for _ in range(SERVERS)])


def front_port(server: int, profile: str) -> int:
    return 6000 + 10 * server + list(PROFILES).index(profile)


class World:
    def __init__(self, layout: Layout, splice: str) -> None:
        self.network = Network(layout.ipv6)
        self.cluster = Cluster(self.network, splice)
        self.peers = Peers()
        self.clients = [self.network.site(traits) for traits in layout.clients]
        sections = []
        for number, site in enumerate(map(self.network.site, layout.servers)):
            for port in PORT, GREETING_PORT:
                self.peers.serve(site.host, site.address, port)
            sections += [self.cluster.listen(f"{profile}-{number}", front_port(number, profile),
                                             f"{site.address}:{port}", *lines)
                         for profile, (port, lines) in PROFILES.items()]
        if layout.node_firewall:
            for node in self.cluster.nodes:
                add_firewall(node)
        self.cluster.start(sections)
