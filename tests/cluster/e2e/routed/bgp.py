"""announce=route with real BIRD and FRR: one active node, and all of them."""
import random
import re
import select
import statistics
import time

from lab.routed.site import PLAIN, TUNNEL_PORT, RoutedLab, Speaker
from lab.system import require, until

# What buoy check predicts, and the client's 10 ms between two connections.
CRASH_SECONDS = {"bird": 0.4, "frr": 0.55, "frr10": 0.55}
AT_A_CRASH = (f"ended {PLAIN}", "failed")
BALANCER = "primitive lb ocf:heartbeat:haproxy op monitor interval=10\n"


def address(name: str, ip: str, parameters: str = "announce=route") -> str:
    return f"primitive {name} IPaddr2 params ip={ip} protection=auto {parameters} op monitor interval=10\n"


def one_active(lab: RoutedLab, parameters: str = "announce=route") -> None:
    lab.configure("rsc_defaults resource-stickiness=100\n" + address("vip", lab.floating, parameters) + BALANCER
                  + "colocation together inf: vip lb\norder first inf: vip lb\n")


def all_active(lab: RoutedLab, return_addresses: bool = True) -> None:
    lines = address("vip", lab.floating) + BALANCER + (
        "clone vips vip meta interleave=true\nclone lbs lb meta interleave=true\ncolocation together inf: vips lbs\n")
    for number, node in enumerate(lab.nodes if return_addresses else [], 1):
        lines += address(f"back{number}", lab.address(201, number)) + (
            f"location at{number} back{number} 100: {node.name}\ncolocation with{number} inf: back{number} lbs\n")
    lab.configure(lines)
    lab.await_hops(*lab.nodes)


def move(lab: RoutedLab, seconds: float = 20) -> Speaker:
    target = lab.other(lab.active())
    lab.crm("resource", "move", "lb", target.name)
    lab.await_hops(target, seconds=seconds)
    return target


def expect_nothing_left(lab: RoutedLab, node: Speaker) -> None:
    def left() -> list[str]:
        state = node.run("sh", "-c", "ip -br link; ip route show table all")
        return node.guards() + [line for line in state.splitlines() if re.search(rf"buoy|{lab.floating}\b", line)]

    lab.check(until(30, lambda: not left()), f"{node.name} has {left()}")


def moves(speaker: str, ipv6: bool, count: int, each: int) -> RoutedLab:
    lab = RoutedLab(speaker, ipv6=ipv6)
    one_active(lab)
    lab.open(each)
    for number in range(count):
        move(lab)
        # Both while the previous node still has its route, and after it has withdrawn it.
        time.sleep(1.2 if number % 5 == 0 else random.uniform(0, 0.3))
    counts = lab.expect(f"{count} moves")
    lab.notes.append(f"{count} moves under {counts['open']} connections: {counts['requests']} requests, longest wait "
                     f"{counts['wait']:.2f} s, longest time without a new connection {counts['gap']:.2f} s")
    lab.ask("close")
    expect_nothing_left(lab, lab.other(lab.active()))
    return lab


def crashes(speaker: str, ipv6: bool, count: int) -> RoutedLab:
    lab, gaps = RoutedLab(speaker, ipv6=ipv6), []
    one_active(lab)
    for number in range(count):
        lab.open(100)
        dead = lab.active()
        dead.cut_power()
        time.sleep(2)
        gaps.append(lab.expect(f"crash {number + 1}", AT_A_CRASH)["gap"])
        require(20, lambda: "OFFLINE" in lab.status(), f"{dead.name} is missed")
        lab.revive(dead)
        lab.expect(f"the return after crash {number + 1}", ("failed",))
    lab.notes.append(f"{count} crashes: new connections after {min(gaps):.2f} to {max(gaps):.2f} s, "
                     f"median {statistics.median(gaps):.2f} s")
    lab.check(max(gaps) <= CRASH_SECONDS[speaker], f"a crash cost more than {CRASH_SECONDS[speaker]} s")
    return lab


def sessions() -> RoutedLab:
    """A session that is down shows on the standby, moves the address off the active node, and stops nothing."""
    lab = RoutedLab("bird")
    one_active(lab)
    lab.open(20)
    first = lab.active()
    second = lab.other(first)
    second.shell("birdc disable router1")
    lab.check(until(5, lambda: f"{second.name} cannot run vip: BIRD has no established BGP session" in lab.status()),
              f"the status hides the standby's session:\n{lab.status()}")
    second.shell("birdc enable router1")
    lab.await_ready()
    first.run("ip", "route", "flush", "table", "198")
    lab.check(until(2, lambda: first.run("ip", "route", "show", "table", "198")), "a removed route is not put back")
    lab.expect("the standby's session is down", ("failed",))
    first.shell("kill $(cat /run/bird/pid)")
    lab.await_hops(second)
    lab.notes.append(f"BIRD ends on the active node: {lab.expect('BIRD ends', ('failed',))['gap']:.2f} s")
    second.shell("birdc disable router1")
    time.sleep(3)
    second.shell("birdc enable router1")
    lab.await_hops(second)
    time.sleep(2)
    lab.expect("no node has a session", ("failed",), patience=15)
    lab.check("Failed" not in lab.status(), f"a session counts as a failure:\n{lab.status()}")
    return lab


def filtered(speaker: str) -> RoutedLab:
    """The active node has its session, and a filter keeps the route back."""
    lab = RoutedLab(speaker)
    one_active(lab)
    lab.open(1)
    lab.await_ready()
    lab.check(not until(10, lambda: "Not Ready" in lab.status(), 1), f"a sound node is blamed:\n{lab.status()}")
    first = lab.active()
    first.shell("sed -i 's/accept;/reject;/' /etc/bird/bird.conf; birdc configure" if speaker == "bird" else
                "vtysh -c configure -c 'ip prefix-list hosts seq 1 deny any' -c end -c 'clear bgp * soft out'")
    lab.await_hops(lab.other(first), seconds=30)
    lab.check(not until(5, lambda: f"exports {lab.floating} to no neighbour" not in lab.status(), 1),
              f"the status hides the filter:\n{lab.status()}")
    return lab


def daemons() -> RoutedLab:
    """The active node's daemon is stopped, started, killed, and restarted in maintenance mode."""
    lab = RoutedLab("bird")
    one_active(lab)
    lab.open(20)
    first = lab.active()
    first.stop_daemon()
    lab.expect("the daemon stops")
    first.start_daemon()
    lab.await_ready()
    lab.expect("the daemon starts")
    second = lab.active()
    lab.crm("-w", "configure", "property", "maintenance-mode=true")
    second.stop_daemon()
    second.start_daemon()
    lab.await_ready()
    lab.crm("-w", "configure", "property", "maintenance-mode=false")
    lab.expect("a restart in maintenance mode", (f"ended {PLAIN}",))
    lab.open(20)
    killed = lab.active()
    killed.stop_daemon("KILL")
    lab.await_hops(lab.other(killed))
    lab.expect("the daemon is killed", AT_A_CRASH)
    killed.start_daemon()
    lab.await_ready()
    lab.ask("close")
    lab.crm("-w", "resource", "stop", "vip")
    for node in lab.nodes:
        expect_nothing_left(lab, node)
    return lab


def newcomer() -> RoutedLab:
    """Two bare machines, by buoy init and buoy join. The router knows both."""
    lab = RoutedLab("bird")
    first, second = lab.nodes
    for node in lab.nodes:
        node.stop_daemon()
        node.shell("kill $(cat /run/bird/pid); "
                   "rm -rf /etc/corosync/* /etc/bird/bird.conf /var/lib/buoy /var/lib/pacemaker")
    routers = [word for n in (1, 2) for word in ("--bgp", lab.address(n, 1))] + ["--as", "65001", "--peer-as", "65000"]
    first.buoy("init", "--no-invite", *routers)
    first.start_daemon()
    require(10, lambda: "Online" in lab.status(), "the daemon runs")
    first.buoy("init", "--no-invite", "--address", lab.floating, *routers)
    first.start_bird()
    lab.await_hops(first)
    first.shell("buoy invite >/run/invite 2>&1 &")
    require(10, lambda: "buoy join" in (first.root / "run/invite").read_text(), "an invitation is printed")
    second.buoy(*re.findall(r"buoy (join .*)", (first.root / "run/invite").read_text())[0].split())
    lab.check(f"router id {second.address};" in second.shell("cat /etc/bird/bird.conf"), "the router id is not its own")
    second.start_bird()
    second.start_daemon()
    require(30, lambda: "Online: [ n1 n2 ]" in lab.status(), "the second node is online")
    lab.await_ready()
    lab.open(10, protects=False)
    lab.crm("node", "standby", first.name)
    lab.await_hops(second)
    lab.expect("a move")
    return lab


def strangers() -> RoutedLab:
    """The tunnel takes packets only from nodes, and only for the floating IP."""
    lab = RoutedLab("bird")
    one_active(lab)
    lab.open(5)
    old, new = lab.active(), move(lab)
    device = re.findall(r"buoy-(\w+)", new.run("ip", "-br", "link"))[0]
    for sender, target, arrives in [(old, lab.floating, True), (lab.client, lab.floating, False),
                                    (old, new.address, False)]:
        with new.socket(target, 2) as inside, sender.socket(target, 2) as outside:
            inside.bind(("", 9999))
            inside.settimeout(0.5)
            outside.sendto(vxlan(int(device, 16), int(new.name[1:]), target), (new.address, TUNNEL_PORT))
            try:
                got = bool(inside.recv(9))
            except TimeoutError:
                got = False
        lab.check(got == arrives, f"a packet of {sender.name} for {target} arrives: {got}")
    return lab


def vxlan(network: int, node: int, target: str) -> bytes:
    """A datagram to port 9999, in a frame for a node."""
    header = bytes([0x45, 0, 0, 29, 0, 0, 0, 0, 64, 17, 0, 0, 10, 9, 101, 2, *map(int, target.split("."))])
    total = sum(int.from_bytes(header[i:i + 2], "big") for i in range(0, 20, 2))
    header = header[:10] + (0xFFFF - total % 0xFFFF).to_bytes(2, "big") + header[12:]
    ethernet = bytes([2, 0, 0, 0, 0, node, 2, 0, 0, 0, 0, 99, 8, 0])
    return (bytes([8, 0, 0, 0]) + (network << 8).to_bytes(4, "big") + ethernet
            + header + bytes([0, 9, 0x27, 0x0F, 0, 9, 0, 0, 1]))


def records(node: Speaker) -> int:
    found = re.findall(r"(?m)^buoy_(?:spliced|kept)_connections (\d+)", node.buoy("metrics"))
    assert len(found) == 2, "the metrics do not count the records"
    return sum(map(int, found))


def rehash(changes: int, each: int) -> RoutedLab:
    lab = RoutedLab("bird", 3)
    all_active(lab)
    # Return addresses may still move to their nodes, and clients that come meanwhile drain through the tunnel.
    lab.await_ready()
    lab.open(each)
    before = lab.tunnelled()
    time.sleep(5)
    lab.check(lab.tunnelled() == before, f"at rest {lab.tunnelled() - before} packets passed the tunnel in 5 s")
    for seed in range(1, changes + 1):
        lab.router.sysctl(f"ipv4/fib_multipath_hash_seed={seed}")
        time.sleep(0.1)
    counts = lab.expect(f"{changes} changes of the hash")
    lab.check(lab.tunnelled() - before > counts["requests"] / 4, "the changes of the hash moved no connection")
    lab.notes.append(f"{changes} changes under {counts['open']} connections: {counts['requests']} requests, "
                     f"{lab.tunnelled() - before} packets in the tunnel, longest wait {counts['wait']:.2f} s")
    lab.ask("rate 0")
    lab.ask("close")
    began = time.monotonic()
    lab.check(until(10, lambda: not any(map(records, lab.nodes))), f"records left: {list(map(records, lab.nodes))}")
    lab.notes.append(f"no record {time.monotonic() - began:.1f} s after the last connection")
    counted = [node.stat(proxy, "s", "scur") for node in lab.nodes for proxy in ("protected", "plain")]
    lab.check(set(counted) == {"0"}, f"the balancers still count {counted}")
    return lab


def members(speaker: str, ipv6: bool, rounds: int, each: int) -> RoutedLab:
    """Each of three active nodes in turn leaves and joins, restarts its daemon, and dies."""
    lab, gaps = RoutedLab(speaker, 3, ipv6), []
    all_active(lab)
    for number in range(rounds):
        lab.open(each)
        node = lab.nodes[number % 3]
        others = [other for other in lab.nodes if other is not node]
        lab.crm("node", "standby", node.name)
        lab.await_hops(*others)
        lab.expect(f"{node.name} leaves")
        lab.crm("node", "online", node.name)
        lab.await_hops(*lab.nodes)
        lab.expect(f"{node.name} joins")
        bids = sum(each.log.read_text().count("event=outbid") for each in others)
        node.stop_daemon()
        lab.expect(f"{node.name} stops")
        node.start_daemon()
        require(30, lambda: "OFFLINE" not in lab.status(), f"{node.name} is online")
        lab.await_ready()
        lab.await_hops(*lab.nodes)
        lab.expect(f"{node.name} starts")
        lab.check(bids == sum(each.log.read_text().count("event=outbid") for each in others),
                  "an orderly stop is outbid")
        own = len(node.run("ss", "-Htn", "state", "established", f"sport = :{PLAIN}").splitlines())
        node.cut_power()
        time.sleep(3)
        counts = lab.expect(f"{node.name} dies", AT_A_CRASH, patience=2)
        lab.check(set(lab.next_hops()) == set(others), "the dead node keeps its share")
        lab.check(counts[f"ended {PLAIN}"] <= own, f"{node.name} had {own} connections with sockets: {dict(counts)}")
        gaps.append(counts["wait"])
        require(20, lambda: "OFFLINE" in lab.status(), f"{node.name} is missed")
        lab.revive(node)
        lab.await_hops(*lab.nodes)
        lab.expect(f"{node.name} returns", ("failed",))
    lab.notes.append(f"{rounds} deaths: open connections waited {max(gaps):.2f} s at most")
    lab.crm("-w", "resource", "stop", "lbs")
    for node in lab.nodes:
        expect_nothing_left(lab, node)
    return lab


def newest_clients() -> RoutedLab:
    """One of three active nodes dies with idle clients that only its reports have named."""
    lab = RoutedLab("bird", 3)
    all_active(lab)
    lab.open(1)
    node, clients = lab.nodes[0], [lab.client.socket(lab.floating) for _ in range(300)]
    for client in clients:
        client.connect((lab.floating, PLAIN))
    established = node.run("ss", "-Htn", "state", "established", f"sport = :{PLAIN}")
    ports = {int(line.rpartition(":")[2]) for line in established.splitlines()}
    lost = {client for client in clients if client.getsockname()[1] in ports}
    # The daemon has had a turn when it has responded.
    node.buoy("crm_node", "-l")
    node.cut_power()
    until(10, lambda: lost <= set(select.select(clients, [], [], 0)[0]))
    reset = set(select.select(clients, [], [], 0)[0])
    lab.check(lost and reset == lost, f"{len(reset & lost)} of {len(lost)} got a reset, and {len(reset - lost)} others")
    return lab
