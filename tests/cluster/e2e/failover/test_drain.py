"""Unprotected connections that stay on the previous owner of the floating IP."""
import contextlib
import re
import select

import pytest

from lab.failover.example import ADDRESS, USUAL, Example, rounds

LOCAL_ROUTES = "ip route show table local"


@pytest.mark.parametrize("splice", ["off", "on"])
def test_standby_that_lasts(splice):
    c = Example(splice=splice).run()
    for _ in rounds(2):
        former, active = c.standby()
        assert f"Node {former.name}: standby" in former.shell("crm status")
        c.nothing_lost("standby")
        c.crm(former, "node online")
        assert c.owners() == [active]
        c.nothing_lost("online")


def test_move_back_to_a_restarted_daemon():
    c = Example().run()
    active, passive = c.roles()
    active.stop_daemon()
    assert c.owners() == [passive]
    c.nothing_lost("stopped")
    c.start(active)
    c.nothing_lost("started")
    assert c.standby() == (passive, active)
    c.nothing_lost("moved back")


def test_drain_outlasts_a_stall_of_the_owner():
    c = Example().run()
    former, active = c.roles()
    c.restart(former)
    c.shows(former, "cat /run/buoy/balancer-haproxy-resource.workers", r"^\d")
    # Longer than the passive node waits for a heartbeat, and shorter than the lease.
    active.shell("p=$(cat /run/buoy/cluster.pid); kill -STOP $p; sleep 0.35; kill -CONT $p")
    c.settle()
    c.nothing_lost("stall")
    assert f"(on {former.name}):\t draining" in former.shell("buoy drain")


def test_drain_ended_by_hand_leaves_nothing():
    c = Example().run()
    former, active = c.standby()
    assert re.search(rf"Draining Addresses:\n  \* {ADDRESS}\t\(on {former.name}\):\t draining, \d+ connections",
                     active.shell("crm status"))
    c.shows(active, "buoy drain --json", f'"Connections":{c.held},')
    active.shell("! buoy drain --now")
    c.nothing_lost("standby")
    assert "buoy/drain" in former.shell("nft list tables")
    former.shell("buoy drain --now")
    c.await_reconnected(c.held)
    c.judge("drain --now", ended=c.held)
    c.wait(lambda: not former.guards(), "no rule is left")
    c.wait(lambda: "Draining" not in active.shell("crm status"), "the active node knows that the drain is over")
    assert c.floating not in former.shell(LOCAL_ROUTES)


def test_drain_of_a_stopped_daemon_is_listed_and_ended():
    c = Example().run()
    former, _ = c.roles()
    former.stop_daemon()
    assert re.search(rf"\(on {former.name}\):\t draining, \d+ connections, 9:\d\d left",
                     former.shell("buoy drain --limit 599"))
    former.shell("buoy drain --idle")
    c.start(former)
    c.shows(former, "buoy drain", f" {USUAL['stream']} connections")
    assert former.shell(f"buoy drain --now {ADDRESS}") == "no address has old connections elsewhere\n"
    c.wait(lambda: c.floating not in former.shell(LOCAL_ROUTES), "the route is removed")
    c.await_reconnected(c.held)
    c.judge("drain --now", ended=c.held)


def test_drain_idle_closes_only_idle_connections():
    c = Example().run()
    former, _ = c.standby()
    c.nothing_lost("standby")
    assert re.search(r"\n    from 192\.168\.4\.\d+\n", former.shell("buoy drain --idle"))
    c.shows(former, "buoy drain --json", f'"Connections":{USUAL["stream"]},')
    c.await_reconnected(USUAL["idle"])
    c.judge("drain --idle", ended=USUAL["idle"])


def test_firewall_reloaded_during_a_drain():
    c = Example().run()
    c.standby()
    c.nothing_lost("standby")
    for node in c.nodes:
        # As Debian's /etc/nftables.conf begins.
        node.shell("nft flush ruleset")
    c.nothing_lost("firewall reloaded")


def test_silent_client_learns_of_a_crash():
    c = Example().run()
    active, passive = c.roles()
    silent = c.client.socket(c.floating)
    silent.connect((c.floating, 6443))
    c.wait(lambda: c.metric(passive, "buoy_known_client_connections") > c.held, "the passive node knows the client")
    assert not select.select([silent], [], [], 0)[0]
    active.cut_power()
    c.await_owner(passive)
    silent.settimeout(30)
    with contextlib.suppress(ConnectionResetError):
        assert silent.recv(1) == b""
