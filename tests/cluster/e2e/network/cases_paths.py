"""Cases about the path to a client or a server: NAT, narrow links, loss, and TCP's options."""
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from lab.protection.bench import FRONT, Case, Lab, both_ends
from lab.protection.cluster import Cluster
from lab.protection.peers import Connection, together, transfer
from lab.protection.sites import Traits

PLAIN, NAT, NARROW = Traits(), Traits(nat=True), Traits(narrow=True)
EVENTS = {"move": Cluster.move, "crash": Cluster.failover}
CLIENTS = {"linux": PLAIN, "mtu-1450": Traits(mtu=1450), "no-timestamps": Traits(no_timestamps=True),
           "no-sack": Traits(no_sack=True), "no-scaling": Traits(no_scaling=True), "ecn": Traits(ecn=True),
           "bare": Traits(mtu=1280, no_timestamps=True, no_sack=True, no_scaling=True)}


def survive(client: Traits, server: Traits, event: Callable[[Cluster], None], lab: Lab) -> None:
    lab.start(client=client, server=server)
    idle, busy = lab.connect(30), lab.streams(10)
    lab.expect_protected(40)
    event(lab.cluster)
    # A reset that was wrongly believed ends its connection only seconds later.
    time.sleep(6)
    lab.expect_alive("idle connections", idle)
    lab.expect_intact("busy connections", busy)
    lab.cluster.replace_dead()
    lab.expect_protected(40, "afterwards")


def large_transfer(client: Traits, server: Traits, down: bool, lab: Lab, moves: bool = False) -> None:
    """The first large packet comes after the handover, so nobody knows the path's MTU yet."""
    lab.start(client=client, server=server)
    connections = lab.connect(3)
    lab.expect_protected(3)
    if moves:
        lab.cluster.move()
    for downwards in [down] if moves else [down, not down]:
        lab.expect_all("download" if downwards else "upload", [
            partial(transfer, *(each.server, each.client)[::1 if downwards else -1], 300_000)
            for each in connections])
        if lab.problems:
            return
    lab.expect_all("close", [each.close for each in connections])


def backlog(client: Traits, server: Traits, down: bool, lab: Lab) -> None:
    """At the handover the node holds data for a closed window. NAT resets what lies far beyond that window."""
    def play() -> None:
        connection = lab.connect(1)[0]
        source, sink = (connection.server, connection.client)[::1 if down else -1]

        def resume() -> None:
            time.sleep(3)
            transfer(sink, source, 100_000)
            sink.receive(400_000)

        together(partial(source.send, 400_000), resume)
        connection.close()

    lab.start(client=client, server=server)
    lab.expect_all("after a pause of 3 s", [play] * 20)


def other_options(client: Traits, server: Traits, lab: Lab, must_protect: bool = True) -> None:
    lab.start(client=client, server=server)
    busy = lab.streams(5)
    if must_protect:
        lab.expect_protected(5)
        lab.cluster.failover()
    else:
        lab.allow_protection(5)
        lab.expect_reason()
        lab.cluster.move()
    time.sleep(1)
    lab.expect_intact("afterwards", busy)


def mixed_clients(lab: Lab) -> None:
    """What is negotiated with the server for one client must not stick to the next."""
    lab.start()
    sites = [lab.network.site(traits) for traits in CLIENTS.values()]
    connections = [each for _ in range(3) for site in sites for each in lab.connect(1, site=site)]
    lab.expect_protected(len(connections))
    lab.cluster.failover()
    lab.expect_all("download", [partial(transfer, each.server, each.client, 100_000) for each in connections])


def port_used_again(client: Traits, moves: bool, lab: Lab) -> None:
    lab.start(client=client)
    ports = range(20000, 20005)
    old = [lab.peers.connect(lab.client.host, lab.network.floating, FRONT, port) for port in ports]
    lab.expect_protected(len(old))
    if moves:
        lab.cluster.move()
    for each in old:
        each.client.vanish()
    new = [lab.peers.connect(lab.client.host, lab.network.floating, FRONT, port) for port in ports]
    lab.expect_told("the dead clients' connections", [each.server for each in old])
    # Long enough for the end of an old connection to hit its successor.
    time.sleep(4)
    lab.expect_protected(len(new), "with the same ports")
    lab.expect_alive("with the same ports", new)


def aborted(traits: Traits, lab: Lab) -> None:
    lab.start(client=traits, server=traits)
    connections = lab.connect(10)
    lab.expect_protected(10)
    lab.expect_all("download", [partial(transfer, each.server, each.client, 300_000) for each in connections])
    ends = both_ends(connections[:5]) + both_ends(connections[5:])[::-1]
    for end in ends[::2]:
        end.abort()
    lab.expect_told("after an abort", ends[1::2])
    lab.expect_sessions("after an abort", "app", "s", 0)


PATHS = {"nat/client": (NAT, PLAIN), "nat/server": (PLAIN, NAT),
         "firewall/between": (Traits(firewall=True), Traits(firewall=True)),
         "lossy/both": (Traits(loss=50, reorder=7), Traits(loss=70, reorder=11))}
# The sender of the first large packets is on the other side of the node than the narrow link, or behind it.
NARROW_PATHS = {
    "client-download": (NARROW, PLAIN, True), "client-upload": (NARROW, PLAIN, False),
    "server-download": (PLAIN, NARROW, True), "server-upload": (PLAIN, NARROW, False),
    "nat-download": (replace(NARROW, nat=True), NAT, True), "nat-upload": (NAT, replace(NARROW, nat=True), False),
    "icmp-filtered-download": (NARROW, Traits(no_icmp=True), True),
    "icmp-filtered-upload": (Traits(no_icmp=True), NARROW, False)}
FRAGMENTS = {
    "client": (replace(NARROW, fragments=True), PLAIN, False), "server": (PLAIN, replace(NARROW, fragments=True), True),
    "behind-the-node": (Traits(fragments=True), NARROW, False)}


def connect_across_move(lab: Lab) -> None:
    """The server's SYN-ACK is lost, and is repeated when the floating IP is on the other node."""
    lab.start(server=Traits(routed=True))
    lab.connect(1)
    lab.allow_protection(1)
    lab.server.far.rules("forward", "tcp flags & (syn | ack) == syn | ack drop")
    number = lab.peers.expect()
    client = lab.peers.dial(number, lab.client.host, lab.network.floating, FRONT)
    lab.cluster.move()
    lab.server.far.run("nft", "flush", "chain", "inet", "test", "filter_forward")
    lab.expect_alive("after the move", [Connection(client, lab.peers.accepted(number, 8))])


CASES = [
    *(Case(f"{name}-{event}", partial(survive, *path, action), event == "crash")
      for name, path in PATHS.items() for event, action in EVENTS.items()),
    *(Case(f"nat/ipv6-{event}", partial(survive, NAT, NAT, action), event == "crash", ipv6=True)
      for event, action in EVENTS.items()),
    Case("nat/backlog-client", partial(backlog, NAT, PLAIN, True)),
    Case("nat/backlog-server", partial(backlog, PLAIN, NAT, False)),
    *(Case(f"path-mtu/{name}", partial(large_transfer, *path)) for name, path in NARROW_PATHS.items()),
    *(Case(f"path-mtu/ipv6-{name}", partial(large_transfer, *NARROW_PATHS[name]), ipv6=True)
      for name in ("client-download", "server-upload", "icmp-filtered-download", "icmp-filtered-upload")),
    Case("path-mtu/after-move", partial(large_transfer, NARROW, PLAIN, True, moves=True), True),
    *(Case(f"fragments/{name}", partial(large_transfer, *path)) for name, path in FRAGMENTS.items()),
    Case("fragments/after-move", partial(large_transfer, *FRAGMENTS["client"], moves=True)),
    *(Case(f"clients/{name}", partial(other_options, traits, PLAIN), True) for name, traits in CLIENTS.items()),
    Case("clients/mixed", mixed_clients, True),
    Case("servers/bare", partial(other_options, PLAIN, CLIENTS["bare"], must_protect=False)),
    Case("port-again/plain", partial(port_used_again, PLAIN, False)),
    Case("port-again/nat", partial(port_used_again, NAT, False)),
    Case("port-again/after-move", partial(port_used_again, PLAIN, True), True),
    Case("connect/across-move", connect_across_move),
    Case("abort/plain", partial(aborted, PLAIN)),
    Case("abort/nat-firewall", partial(aborted, Traits(nat=True, firewall=True))),
]
