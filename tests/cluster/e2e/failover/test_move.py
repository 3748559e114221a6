"""Planned moves, upgrades and reloads. Connections are not protected, so they drain."""
import time

import pytest

from lab.failover.example import ADDRESS, SETTLE, USUAL, Example, rounds
from lab.stack import HAPROXY_CFG
from lab.system import PROGRAM, now

MANY = dict(stream=25, idle=975, trickle=1000, busy=20)


def moves(c):
    """Each round is followed by as much time without a move, to compare with."""
    time.sleep(SETTLE)
    for _ in rounds():
        began = c.begin()
        yield
        time.sleep(SETTLE)
        c.judge("move")
        time.sleep(now() - began)
        c.report("no move")


@pytest.mark.parametrize("held, options", [(USUAL, {}), (MANY, {}), (USUAL, dict(ipv6=True))],
                         ids=["usual", "many", "ipv6"])
def test_standby(held, options):
    c = Example(**options).run(held)
    for _ in moves(c):
        former, _ = c.standby()
        c.crm(former, "node online")


def test_resource_move():
    c = Example().run()
    for _ in moves(c):
        active, passive = c.roles()
        c.crm(active, f"resource move {ADDRESS} {passive.name}")
        assert c.owners() == [passive]
        c.crm(active, f"resource clear {ADDRESS}")


def test_daemon_stopped():
    c = Example().run()
    for _ in moves(c):
        active, passive = c.roles()
        active.stop_daemon()
        assert c.owners() == [passive]
        c.start(active)


def test_daemon_restarted_in_maintenance():
    c = Example().run()
    active, _ = c.roles()
    for _ in moves(c):
        c.crm(active, "configure property maintenance-mode=true")
        c.restart(active)
        c.crm(active, "configure property maintenance-mode=false")
        assert c.owners() == [active]


def test_program_replaced():
    c = Example().run()
    for _ in moves(c):
        c.install(PROGRAM, *c.nodes)
        for node in reversed(c.roles()):
            c.restart(node)


def test_balancer_alone_replaced_and_reloaded():
    c = Example()
    node = c.nodes[0]
    node.enable("balancer", f"exec buoy balancer -W -f {HAPROXY_CFG} -p /run/haproxy.pid")
    c.connect(USUAL, node.address)
    for _ in moves(c):
        before = node.balancer_pid()
        c.install(PROGRAM, node)
        node.shell("kill -USR2 $(head -1 /run/haproxy.pid)")
        c.wait(lambda: node.balancer_pid() not in (None, before), "a new worker runs")


@pytest.mark.parametrize("token", [300, None])
@pytest.mark.parametrize("dies", ["new", "previous"])
def test_owner_dies_during_a_drain(dies, token):
    c = Example(token).run()
    former, active = c.standby()
    c.nothing_lost("standby")
    if dies == "new":
        active.cut_power()
        # Nothing may run on a node in standby, but it still has its connections.
        c.await_owner(former)
        c.await_service()
    else:
        former.cut_power()
        c.await_reconnected(c.held)
        c.shows(active, "crm status", "OFFLINE")
        assert c.owners() == [active]
    c.start(active if dies == "new" else former)
    c.crm(former, "node online")
    time.sleep(SETTLE)
    seen = c.judge("crash", may_fail=dies == "new", ended=0 if dies == "new" else c.held)
    assert "TimeoutError" not in seen.ended
