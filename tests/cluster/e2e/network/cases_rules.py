"""Cases about firewalls and routing rules, on the servers and on the nodes."""
import time
from functools import partial

from lab.protection.bench import FRONT, Case, Lab, both_ends
from lab.protection.peers import PORT, Connection, attempt
from lab.protection.sites import Traits
from lab.system import until

REFUSALS = {"drop": "drop", "reset": "reject with tcp reset", "icmp": "reject with icmpx admin-prohibited"}


def family(lab: Lab) -> str:
    return "ip6" if lab.network.ipv6 else "ip"


def refusal(lab: Lab, verdict: str) -> str:
    return f"{family(lab)} saddr {lab.network.floating} tcp flags == syn {verdict}"


def is_from_floating_ip(lab: Lab, connection: Connection) -> bool:
    return bool(connection.server.socket.getpeername()[0] == lab.network.floating)


def expect_reason(lab: Lab, words: str) -> None:
    lab.check(not lab.protects or until(10, lambda: words in lab.cluster.reasons()), f"status does not say: {words}")


def server_filter(verdict: str, lab: Lab) -> None:
    """The server begins to admit only the nodes' addresses, and later admits the floating IP again."""
    lab.start("retries 0")
    connections = lab.connect(2)
    lab.expect_protected(2)
    lab.server.host.rules("input", refusal(lab, verdict))
    began = time.monotonic()
    connections += lab.connect(20)
    lab.check((took := time.monotonic() - began) < 2, f"20 connections took {took:.1f} s")
    expect_reason(lab, "20 unprotected: the server does not respond")
    lab.expect_alive("behind the filter", connections)
    lab.server.host.run("nft", "flush ruleset")
    lab.check(not lab.protects or until(35, lambda: is_from_floating_ip(lab, *lab.connect(1))), "protection stays off")


def one_server_filters(lab: Lab) -> None:
    """The other server wins each hedge, so no connect ever fails."""
    lab.sites()
    other = lab.network.site()
    lab.peers.serve(other.host, other.address)
    lab.cluster.start([lab.cluster.listen("app", FRONT, lab.target, f"server t {other.address}:{PORT}")])
    lab.connect(4)
    other.host.rules("input", refusal(lab, "drop"))
    count = sum(each.server.socket.getsockname()[0] == other.address for each in lab.connect(40))
    lab.check(count >= 15, f"the server with the filter got {count} of 40 connections")


def lost_syn(lab: Lab) -> None:
    lab.start()
    connections = lab.connect(1)
    lab.server.host.rules("input", refusal(lab, "numgen inc mod 1000 == 0 drop"))
    connections += lab.connect(3)
    lab.expect_protected(len(connections))


def connection_limit(lab: Lab) -> None:
    """The limit comes while the cluster runs, and outlasts the time-out of connection tracking."""
    lab.start()
    for node in lab.cluster.nodes:
        node.rules("input", f"tcp dport {FRONT} tcp flags == syn ct count over 3 reject with tcp reset")
        node.sysctl(f"netfilter/nf_conntrack_tcp_timeout_established={2 if lab.protects else 600}")
    for when in "at first", "after the first three have ended":
        connections = lab.connect(3)
        lab.expect_protected(3, when)
        time.sleep(3)
        lab.check(attempt(partial(lab.connect, 1)), f"{when}: a fourth connection is accepted")
        lab.expect_all("close", [each.close for each in connections])
        lab.expect_sessions(when, "app", "s", 0)


def route_by_rule(lab: Lab, selector: str, wrong_way: str) -> None:
    """Only table 2 leads to the client."""
    lab.sites(client=Traits(routed=True))
    for node in lab.cluster.nodes:
        node.ip("link add mgmt up type veth peer name mgmt1", "link set mgmt1 up", "address add 10.99.0.1/24 dev mgmt",
                f"route add {lab.client.address} {wrong_way}",
                f"route add {lab.client.address} via {lab.network.on_segment(1)} table 2")
        node.shell(f"ip {'-6' if lab.network.ipv6 else '-4'} rule add {selector} table 2")


def mark(protection: str, routes: bool, lab: Lab) -> None:
    if routes:
        route_by_rule(lab, "fwmark 2", f"via {lab.network.on_segment(9)}")
    else:
        lab.sites()
    for node in lab.cluster.nodes:
        node.rules("output", f"tcp sport {FRONT} meta mark set 2", kind="route", priority=-150)
    lab.cluster.start([lab.cluster.listen("app", FRONT, lab.target)], f"protection={protection}")
    running = lab.streams(5)
    if routes:
        expect_reason(lab, "5 unprotected: the node's firewall marks")
    else:
        lab.expect_protected(5)
    lab.expect_intact("with a mark", running)


def route_by_source(whole_subnet: bool, lab: Lab) -> None:
    route_by_rule(lab, f"from {lab.network.floating}" + f"/{lab.network.prefix}" * whole_subnet, "dev mgmt")
    lab.cluster.start([lab.cluster.listen("app", FRONT, lab.target)])
    running = lab.streams(5)
    lab.expect_protected(5)
    lab.cluster.failover()
    lab.expect_intact("after a failover", running)


def ban(moves: bool, lab: Lab) -> None:
    """Half of the connections have sockets, which a move leaves on the other node."""
    lab.sites()
    other = lab.network.site()
    lab.cluster.start([lab.cluster.listen("app", FRONT, lab.target),
                       lab.cluster.listen("sockets", FRONT + 1, lab.target, options="tcp-ut 1m")])
    banned = lab.connect(3) + lab.connect(3, FRONT + 1)
    others = lab.connect(1, site=other) + lab.connect(1, FRONT + 1, other)
    lab.allow_protection(4)
    if moves:
        lab.cluster.move()
    active = lab.cluster.await_active()
    active.rules("input", f"{family(lab)} saddr {lab.client.address} meta l4proto tcp drop")
    for address, count in (lab.server.address, 0), (lab.client.address, 6):
        printed = lab.cluster.other(active).buoy("disconnect", address)
        lab.check(sum(int(line.split()[1]) for line in printed.splitlines()) == count, f"{address}: {printed}")
    lab.expect_told("after the ban", both_ends(banned), 5)
    lab.expect_alive("of another client", others)


CASES = [
    *(Case(f"server-filter/{name}", partial(server_filter, verdict)) for name, verdict in REFUSALS.items()),
    Case("server-filter/ipv6", partial(server_filter, "drop"), ipv6=True),
    Case("server-filter/one-of-two", one_server_filters),
    Case("server-filter/lost-syn", lost_syn),
    Case("node-rules/limit", connection_limit),
    Case("node-rules/limit-ipv6", connection_limit, ipv6=True),
    Case("node-rules/mark-auto", partial(mark, "auto", False)),
    Case("node-rules/mark-on", partial(mark, "on", False)),
    Case("node-rules/route-by-mark", partial(mark, "on", True)),
    Case("node-rules/route-by-mark-ipv6", partial(mark, "on", True), ipv6=True),
    Case("node-rules/route-by-subnet", partial(route_by_source, True), needs_protection=True),
    Case("node-rules/route-by-source", partial(route_by_source, False), needs_protection=True),
    Case("node-rules/route-by-source-ipv6", partial(route_by_source, False), needs_protection=True, ipv6=True),
    Case("node-rules/ban", partial(ban, False)),
    Case("node-rules/ban-after-move", partial(ban, True)),
    Case("node-rules/ban-ipv6", partial(ban, True), ipv6=True),
]
