"""Cases about what a node shares with other software: connection tracking and the tc hooks."""
import socket
import time
from collections.abc import Callable
from functools import partial

import pytest

from lab.network import Host
from lab.node import Node
from lab.protection import filters, streams
from lab.protection.bench import Case, Lab, both_ends
from lab.protection.peers import transfer
from lab.protection.sites import add_firewall
from lab.system import until
from lab.protection.filters import ACCEPT, BLOCKED_PORT, NEXT

LIMITED_PORT = 7901


def start_with_firewall(lab: Lab, *lines: str) -> None:
    for node in lab.cluster.nodes:
        add_firewall(node)
    lab.start(*lines)


def expect_untracked(lab: Lab) -> None:
    def entries(node: Node) -> int:
        return len(node.run("conntrack", "-L", "-p", "tcp", "--state", "ESTABLISHED").splitlines())

    until(10, lambda: not any(map(entries, lab.cluster.running())))
    for node in lab.cluster.running():
        lab.check(not entries(node), f"{node.name} keeps {entries(node)} ESTABLISHED conntrack entries")


def conntrack(ending: str, lab: Lab) -> None:
    start_with_firewall(lab)
    connections = lab.connect(50)
    lab.expect_protected(50)
    if ending == "move":
        lab.cluster.move()
    lab.expect_alive("behind the firewall", connections)
    if ending == "abort":
        for each in connections:
            each.client.abort()
        lab.expect_told("after an abort", [each.server for each in connections])
    elif ending == "shutdown":
        lab.cluster.await_active().runtime("shutdown sessions server app/s")
        lab.expect_told("after shutdown sessions", both_ends(connections))
        for end in both_ends(connections):
            end.socket.close()
    else:
        lab.expect_all("close", [each.close for each in connections])
    expect_untracked(lab)


def timeout_behind_firewall(moves: bool, lab: Lab) -> None:
    """The download leaves the window that connection tracking knew at the handover."""
    start_with_firewall(lab, "timeout client 8s", "timeout server 8s")
    connections = lab.connect(2)
    lab.expect_protected(2, seconds=5)
    lab.expect_all("download", [partial(transfer, each.server, each.client, 30_000_000) for each in connections])
    if moves:
        lab.cluster.move()
    lab.expect_told("after the time-out", both_ends(connections), 25)
    for end in both_ends(connections):
        end.socket.close()
    expect_untracked(lab)


def _passes(source: Host, sink: Host, address: str, port: int) -> bool:
    with source.socket(address, socket.SOCK_DGRAM) as sender, sink.socket(address, socket.SOCK_DGRAM) as receiver:
        receiver.bind(("", port))
        receiver.settimeout(0.5 if port == BLOCKED_PORT else 10)
        try:
            sender.sendto(b"x", (address, port))
            return bool(receiver.recv(1))
        except OSError:
            return False


def check_policy(lab: Lab, node: Node, when: str) -> None:
    for direction, path in {"ingress": (lab.client.host, node, node.address),
                            "egress": (node, lab.client.host, lab.client.address)}.items():
        lab.check(_passes(*path, BLOCKED_PORT + 2), f"{when}: {node.name} drops other packets on {direction}")
        lab.check(not _passes(*path, BLOCKED_PORT), f"{when}: the {direction} filter of {node.name} has no effect")


def check_rate_limit(lab: Lab, node: Node, when: str) -> None:
    connection = lab.peers.connect(lab.client.host, node.address, LIMITED_PORT)
    began = time.monotonic()
    transfer(connection.client, connection.server, 1_000_000)
    rate = 8 / (time.monotonic() - began)
    connection.close()
    lab.check(rate < 12, f"{when}: {node.name} lets in {rate:.0f} Mbit/s, its filter allows 8")


def rate_limit(queue: str, lab: Lab, node: Node) -> None:
    """The recipe of tc-mirred(8), for another service of the node."""
    node.ip("link add ifb9 up type ifb")
    node.tc("qdisc add dev ifb9 root tbf rate 8mbit burst 64k latency 200ms", f"qdisc add dev eth0 {queue}",
            f"filter add dev eth0 ingress protocol ip u32 match ip dport {LIMITED_PORT} 0xffff "
            "action mirred egress redirect dev ifb9")
    lab.peers.serve(node, node.address, LIMITED_PORT)


def classic(preference: int, verdict: int, _: Lab, node: Node) -> None:
    for direction in "ingress", "egress":
        filters.add_classic(node, direction, preference, verdict)


def tcx(first: bool, verdict: int, _: Lab, node: Node) -> None:
    if not filters.has_tcx():
        pytest.skip("the kernel has no tcx")
    for direction in "ingress", "egress":
        filters.add_tcx(node, direction, first, verdict)


def accept_all(_: Lab, node: Node) -> None:
    node.tc("qdisc replace dev eth0 clsact",
            "filter add dev eth0 ingress pref 1 protocol ip u32 match u32 0 0 classid 1:1")


Change = Callable[[Lab, Node], None]


def foreign_filter(install: Change, check: Callable[[Lab, Node, str], None], must_protect: bool, lab: Lab) -> None:
    nodes = lab.cluster.nodes
    for node in nodes:
        install(lab, node)
    before = [filters.attached(node) for node in nodes]
    lab.start()
    connections = lab.connect(5)
    if must_protect:
        lab.expect_protected(5)
    else:
        lab.allow_protection(5)
    for node in nodes:
        check(lab, node, "with the daemon")
    lab.expect_alive("beside the filter", connections)
    lab.expect_all("close", [each.close for each in connections])
    for node, expected in zip(nodes, before):
        node.stop_daemon()
        check(lab, node, "after the daemon")
        until(5, lambda: filters.attached(node) == expected)
        changed = sorted(set(filters.attached(node)) ^ set(expected))
        lab.check(not changed, f"after the daemon, the filters of {node.name} differ: {changed}")


def filter_ahead(install: Change, event: str, lab: Lab) -> None:
    """A filter that accepts every packet is there first. Protection may fail, connections may not."""
    for node in lab.cluster.nodes:
        install(lab, node)
    lab.start()
    busy = lab.streams(10)
    lab.allow_protection(10, 4)
    lab.expect_reason()
    getattr(lab.cluster, event)()
    time.sleep(4)
    lab.expect_intact("afterwards", busy)


def filter_changed(change: Change, displaces: bool, kinds: tuple[str, ...], lab: Lab) -> None:
    """Somebody changes the hooks below open connections.

    A change that displaces our tcx programs is repaired within a second. A packet that comes meanwhile resets its
    connection (design/splice.md, "Limits"). Both ends must hear of that, and idle connections must live.
    """
    if not filters.has_tcx():
        pytest.skip("the kernel has no tcx")
    lab.start()
    old = lab.streams(10, kinds)
    lab.expect_protected(10)
    for node in lab.cluster.nodes:
        change(lab, node)
    time.sleep(5)
    problems = streams.finish(old)
    reset = [problem for problem in problems if displaces and "idle" not in kinds and "reset" in problem]
    lab.report("old connections", [problem for problem in problems if problem not in reset], len(old))
    new = lab.streams(10)
    lab.expect_protected(20 - len(reset), "with ten new ones")
    lab.expect_intact("new connections", new)


def delete_qdisc(_: Lab, node: Node) -> None:
    node.tc("qdisc replace dev eth0 clsact", "qdisc del dev eth0 clsact")


def remove(_: Lab, node: Node) -> None:
    filters.remove_all(node)


FOREIGN = {
    "none": (lambda lab, node: None, lambda lab, node, when: None, True),
    "mirred-clsact": (partial(rate_limit, "clsact"), check_rate_limit, True),
    "mirred-ingress": (partial(rate_limit, "ingress"), check_rate_limit, False),
    "bpf-before": (partial(classic, 1, NEXT), check_policy, True),
    "bpf-after": (partial(classic, 49152, ACCEPT), check_policy, True),
    "tcx": (partial(tcx, False, NEXT), check_policy, True)}
AHEAD: dict[str, Change] = {"u32": accept_all, "tcx": partial(tcx, True, ACCEPT)}
LOADS = {"idle": ("idle",), "busy": ("echo", "watch", "download", "upload")}

CASES = [
    *(Case(f"conntrack/{ending}", partial(conntrack, ending)) for ending in ("close", "abort", "shutdown", "move")),
    Case("conntrack/timeout", partial(timeout_behind_firewall, False)),
    Case("conntrack/timeout-after-move", partial(timeout_behind_firewall, True)),
    *(Case(f"tc/foreign-{name}", partial(foreign_filter, *how)) for name, how in FOREIGN.items()),
    *(Case(f"tc/ahead-{name}-{event.replace('_', '-')}", partial(filter_ahead, install, event))
      for name, install in AHEAD.items() for event in ("kill_daemon", "move")),
    *(Case(f"tc/late-{name}-{load}", partial(filter_changed, install, name == "tcx", kinds))
      for name, install in AHEAD.items() for load, kinds in LOADS.items()),
    Case("tc/qdisc-deleted-busy", partial(filter_changed, delete_qdisc, False, LOADS["busy"])),
    *(Case(f"tc/removed-{load}", partial(filter_changed, remove, True, kinds)) for load, kinds in LOADS.items()),
]
