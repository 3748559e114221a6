"""Cases about time: keep-alives, time-outs, and readers that are slow or pause."""
import time
from functools import partial

from lab.protection.bench import Case, Lab, both_ends
from lab.protection.peers import Connection, End, begin, together, transfer
from lab.protection.sites import Traits

# More than all socket buffers on the way take.
FLOOD = 40_000_000


def ends(connection: Connection, side: str) -> tuple[End, End]:
    """This side's end and the other."""
    return (connection.client, connection.server) if side == "client" else (connection.server, connection.client)


def start_with_keepalive(lab: Lab, side: str) -> None:
    option = "clitcpka" if side == "client" else "srvtcpka"
    lab.start(f"option {option}", f"{option}-idle 2s", f"{option}-intvl 1s", f"{option}-cnt 3",
              **{side: Traits(firewall=True)})


def forgetful_firewall(side: str, moves: bool, lab: Lab) -> None:
    start_with_keepalive(lab, side)
    router = getattr(lab, side).near
    router.sysctl("netfilter/nf_conntrack_tcp_timeout_established=7")
    connections = lab.connect(10)
    lab.allow_protection(10)
    if moves:
        lab.cluster.move()
    time.sleep(12)
    lab.expect_alive("after 12 s of silence", connections)


def dead_peer(side: str, lab: Lab) -> None:
    start_with_keepalive(lab, side)
    connections = lab.connect(10)
    lab.allow_protection(10)
    getattr(lab, side).far.rules("forward", "drop")
    lab.expect_told(f"after the {side}'s death", [ends(each, side)[1] for each in connections], 20)
    for each in connections:
        ends(each, side)[1].socket.close()
    lab.expect_sessions(f"after the {side}'s death", "app", "FRONTEND", 0)


def half_closed(closer: str, lab: Lab) -> None:
    """One end closes, and the other never does."""
    lab.start(f"timeout {'server' if closer == 'client' else 'client'}-fin 2s")
    connections, bystanders = lab.connect(10), lab.connect(2)
    lab.allow_protection(12)
    for each in connections:
        ends(each, closer)[0].shut()
    lab.expect_told("after the half-close", both_ends(connections))
    lab.expect_sessions("after the half-close", "app", "FRONTEND", 2)
    lab.expect_alive("connections that nobody closed", bystanders)


def start_with_timeouts(lab: Lab, short: str) -> list[Connection]:
    lab.start(f"timeout {short} 4s")
    connections = lab.connect(2)
    lab.allow_protection(2, 2)
    lab.expect_alive("at first", connections)
    return connections


def idle(short: str, lab: Lab) -> None:
    connections = start_with_timeouts(lab, short)
    began = time.monotonic()
    lab.expect_told("after the time-out", both_ends(connections))
    lab.check(time.monotonic() - began > 3, "a time-out of 4 s came in less than 3 s")


def idle_after_reordering(lab: Lab) -> None:
    """The last packet of some connections is a late copy of data that was acknowledged long ago."""
    lab.start("timeout server 8s", client=Traits(reorder=24), server=Traits(routed=True))
    connections = lab.connect(25)
    lab.allow_protection(25)
    for each in connections:
        each.client.send(46_620)
        each.server.receive(46_620)
        transfer(each.server, each.client, 1)
        time.sleep(0.1)
    lab.expect_told("after the time-out", both_ends(connections), 20)


def pause_is_allowed(reader: str, lab: Lab) -> None:
    """The sender's time-out does not run while the reader holds it up."""
    def play(sink: End, source: End) -> None:
        def read() -> None:
            time.sleep(9)
            sink.receive(FLOOD)

        together(partial(source.send, FLOOD), read)

    connections = start_with_timeouts(lab, "server" if reader == "client" else "client")
    lab.expect_all("after a pause of 9 s", [partial(play, *ends(each, reader)) for each in connections])


def pause_is_too_long(reader: str, lab: Lab) -> None:
    connections = start_with_timeouts(lab, reader)
    for each in connections:
        begin(partial(ends(each, reader)[1].send, FLOOD))
    lab.expect_told("the sender", [ends(each, reader)[1] for each in connections], 20)
    lab.expect_sessions("after the time-out", "app", "FRONTEND", 0)
    lab.expect_told("the reader", [ends(each, reader)[0] for each in connections])


def slow_readers_go_on(lab: Lab) -> None:
    # A large backlog at the handover takes several time-outs to deliver. A small send buffer lets a proxy see progress.
    for node in lab.cluster.nodes:
        node.sysctl("ipv4/tcp_rmem=4096 6000000 6000000", "ipv4/tcp_wmem=4096 500000 500000")
    lab.start("timeout client 8s", "timeout server 8s")
    for site in lab.client, lab.server:
        site.host.sysctl("ipv4/tcp_rmem=4096 131072 131072")
    slow = lab.streams(12, ("slow-download", "slow-download", "slow-upload"))
    time.sleep(40)
    lab.expect_intact("after 40 s", slow)


def slow_readers_are_protected(lab: Lab) -> None:
    lab.start()
    slow = lab.streams(8, ("slow-download", "slow-upload"))
    lab.expect_protected(8)
    lab.cluster.failover()
    lab.expect_intact("after the failover", slow)


SIDES = ("client", "server")
CASES = [
    *(Case(f"keepalive/idle-{side}", partial(forgetful_firewall, side, False)) for side in SIDES),
    Case("keepalive/idle-after-move", partial(forgetful_firewall, "client", True)),
    *(Case(f"keepalive/dead-{side}", partial(dead_peer, side)) for side in SIDES),
    Case("timeout/server-fin", partial(half_closed, "client")),
    Case("timeout/client-fin", partial(half_closed, "server")),
    *(Case(f"timeout/idle-{side}", partial(idle, side)) for side in SIDES),
    Case("timeout/idle-after-reordering", idle_after_reordering),
    *(Case(f"timeout/{side}-may-pause", partial(pause_is_allowed, side)) for side in SIDES),
    *(Case(f"timeout/{side}-pauses-too-long", partial(pause_is_too_long, side)) for side in SIDES),
    Case("slow-readers/not-cut", slow_readers_go_on),
    Case("slow-readers/protected", slow_readers_are_protected, True),
]
