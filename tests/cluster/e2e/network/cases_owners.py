"""Cases about who owns a connection after the cluster has changed, and who reports its end."""
import socket
import time
from collections.abc import Callable
from functools import partial

from lab.protection.bench import FRONT, Case, Lab, both_ends
from lab.protection.cluster import Cluster
from lab.protection.peers import HELLO, PORT, Connection, attempt, begin, transfer
from lab.protection.streams import Stream
from lab.system import until

SYSLOG_PORT, CHECK_PORT = 5140, 7002
PROXIES = {name: FRONT + i for i, name in enumerate(("limited", "shut", "checked", "logged"))}


def collect_log(lab: Lab) -> list[list[str]]:
    """The words of each line that the balancers log for a connection."""
    lines: list[list[str]] = []
    receiver = lab.server.host.socket(lab.server.address, socket.SOCK_DGRAM)
    receiver.bind(("", SYSLOG_PORT))

    def collect() -> None:
        while True:
            if words := receiver.recv(2000).decode().partition("ended ")[2].split():
                lines.append(words)

    begin(collect)
    return lines


def check_maxconn(lab: Lab, held: list[Connection]) -> None:
    number = lab.peers.expect()
    client = lab.peers.dial(number, lab.client.host, lab.network.floating, PROXIES["limited"])
    if not attempt(lambda: lab.peers.accepted(number, 2)):
        lab.check(False, "a third connection reached a server with maxconn 2")
        return
    lab.expect_all("close", [held[0].close])
    lab.expect_all("the queued connection", [lambda: Connection(client, lab.peers.accepted(number)).exchange()])


def check_log(lab: Lab, lines: list[list[str]], connections: list[Connection]) -> None:
    lab.expect_all("download", [partial(transfer, each.server, each.client, 70_000) for each in connections])
    expected = sorted([str(each.client.socket.getsockname()[1]), str(each.client.sent + HELLO.size),
                       str(each.server.sent)] for each in connections)
    lab.expect_all("close", [each.close for each in connections])
    until(10, lambda: len(lines) >= len(expected))
    # Time for a second line, from a previous owner.
    time.sleep(4)
    lab.check(sorted(lines) == expected, f"logged (port, bytes up, bytes down): {sorted(lines)}, expected {expected}")


def owned(event: Callable[[Cluster], None], lab: Lab) -> None:
    cluster = lab.cluster
    lab.sites()
    lines = collect_log(lab)
    health = lab.peers.serve(lab.server.host, lab.server.address, CHECK_PORT)
    cluster.start([
        cluster.listen("limited", PROXIES["limited"], lab.target, "timeout queue 1m", options="maxconn 2"),
        cluster.listen("shut", PROXIES["shut"], lab.target),
        cluster.listen("checked", PROXIES["checked"], lab.target,
                       options=f"check port {CHECK_PORT} inter 500 fall 2 on-marked-down shutdown-sessions"),
        cluster.listen("logged", PROXIES["logged"], lab.target, f"log {lab.server.address}:{SYSLOG_PORT} local0",
                       'log-format "ended %cp %U %B"')])
    held = {name: lab.connect(2, port) for name, port in PROXIES.items()}
    everything = [each for connections in held.values() for each in connections]
    lab.expect_protected(8)
    lab.expect_all("upload", [partial(transfer, each.client, each.server, 50_000) for each in everything])
    event(cluster)
    lab.expect_alive("after the event", everything)
    if lab.problems:
        return
    cluster.replace_dead()
    held["shut"] += lab.connect(3, PROXIES["shut"])
    lab.expect_protected(11, "with three new ones")
    for server in "s", "FRONTEND":
        lab.expect_sessions("after the event", "limited", server, 2)
    check_maxconn(lab, held["limited"])
    cluster.await_active().runtime("shutdown sessions server shut/s")
    lab.expect_told("after shutdown sessions", both_ends(held["shut"]), 10)
    health.shutdown(socket.SHUT_RDWR)
    lab.expect_told("after on-marked-down", both_ends(held["checked"]), 10)
    check_log(lab, lines, held["logged"])
    lab.expect_sessions("at the end", "logged", "s", 0)


def adopted_after_a_reload(setting: str, edit: str, lab: Lab) -> None:
    """hard-stop-after ends it, and neither a server's initial state nor another one's failure does."""
    lab.sites()
    lab.cluster.start([lab.cluster.listen("db", FRONT, lab.target, options="on-marked-down shutdown-sessions"),
                       f"global\n  {setting}\n"])
    connections = lab.connect(2)
    lab.expect_protected(2)
    lab.cluster.await_active().run("sed", "-Ei", edit, "/etc/haproxy/haproxy.cfg")
    lab.cluster.reload()
    if setting:
        lab.expect_told("after the reload", both_ends(connections), 10)
    else:
        time.sleep(3)
        lab.expect_alive("after the reload", connections)


def successor_without_protection(away: bool, lab: Lab) -> None:
    cluster = lab.cluster
    lab.start()
    successor = cluster.other(cluster.await_active())
    successor.stop_daemon()
    successor.splice = "off"
    busy = []
    if away:
        busy = lab.streams(10)
        time.sleep(3)
    successor.start_daemon()
    cluster.await_both()
    busy += lab.streams(10)
    time.sleep(3)
    lab.check(cluster.protected()[0] == 0, "status calls connections protected that no other node can continue")
    if lab.protects:
        lab.check(until(10, lambda: successor.name in cluster.reasons()),
                  f"status does not name {successor.name} as the reason")
    cluster.move()
    time.sleep(4)
    lab.expect_intact("after the move", busy)


def server_on_node(active: bool, lab: Lab) -> None:
    cluster = lab.cluster
    lab.sites()
    for node in cluster.nodes:
        lab.peers.serve(node, node.address)
    cluster.start([cluster.listen(node.name, FRONT + i, f"{node.address}:{PORT}")
                   for i, node in enumerate(cluster.nodes)])
    first = cluster.nodes.index(cluster.await_active())
    busy = lab.streams(10, port=FRONT + (first if active else 1 - first))
    lab.allow_protection(10)
    for way in "there", "back":
        cluster.move()
        time.sleep(3)
        lab.expect_intact(f"after the move {way}", busy)
        if lab.problems:
            return
        busy = [Stream(each.connection, each.kind) for each in busy]


def stopped(resource: str, lab: Lab) -> None:
    lab.start()
    connections = lab.connect(5)
    lab.expect_protected(5)
    lab.cluster.crm("resource", "stop", resource)
    lab.expect_told(f"after the stop of {resource}", both_ends(connections))


def address_restarted(removed: bool, lab: Lab) -> None:
    """A connection may go on or end, but neither end may be left waiting."""
    lab.start()
    connections = lab.connect(5)
    lab.expect_protected(5)
    if removed:
        # As a network manager does when it applies its configuration again.
        lab.cluster.await_active().ip(f"address del {lab.network.floating}/{lab.network.prefix} dev eth0")
    else:
        lab.cluster.crm("resource", "restart", "vip")
    time.sleep(3)
    lab.cluster.await_active()
    silent = [each for each in connections if each.client.await_end(1) == "hang"]
    lab.notes.append(f"{len(silent)} of 5 were not closed")
    lab.expect_told("servers whose clients were told", [each.server for each in connections if each not in silent])
    for each in silent:
        each.client.socket.settimeout(15)
    lab.expect_alive("connections whose clients were not told", silent)


# True: without protection the connections end, or they stay with a balancer that no command reaches.
EVENTS = {"failover": (Cluster.failover, True), "move": (Cluster.move, True), "reload": (Cluster.reload, True),
          "killed-balancer": (Cluster.kill_balancer, True), "killed-daemon": (Cluster.kill_daemon, False),
          "maintenance-restart": (Cluster.restart_in_maintenance, False), "nothing": (lambda cluster: None, False)}

CASES = [
    *(Case(f"owner/{name}", partial(owned, event), needs) for name, (event, needs) in EVENTS.items()),
    Case("adopted/hard-stop", partial(adopted_after_a_reload, "hard-stop-after 2s", "")),
    Case("adopted/disabled", partial(adopted_after_a_reload, "", "s/on-marked-down/disabled &/")),
    Case("adopted/renumbered",
         partial(adopted_after_a_reload, "", r"s/server s (\S+)/server t \1\n  server s 127.0.0.1:9 check/")),
    Case("successor/off", partial(successor_without_protection, False)),
    Case("successor/off-and-away", partial(successor_without_protection, True)),
    Case("server-on-node/active", partial(server_on_node, True)),
    Case("server-on-node/passive", partial(server_on_node, False)),
    Case("told/address-stopped", partial(stopped, "vip")),
    Case("told/balancer-stopped", partial(stopped, "lb")),
    Case("told/address-restarted", partial(address_restarted, False)),
    Case("told/address-removed", partial(address_restarted, True)),
]
