"""What must never give the floating IP two owners."""
import random
import time

import pytest

from lab.failover.example import SETTLE, Example, rounds
from lab.network import Host

STRANGER = 9


def faults(c):
    for _ in rounds():
        roles = c.roles()
        # At any moment of the token's rotation and of a lease.
        time.sleep(random.uniform(0, 0.7))
        c.begin()
        yield roles
        c.judge("fault", may_fail=True)


@pytest.mark.parametrize("token", [3000, 1000, 300])
def test_crash_with_token(token):
    c = Example(token).run({})
    for active, passive in faults(c):
        active.cut_power()
        c.await_owner(passive)
        time.sleep(SETTLE)
        c.start(active)


def test_ring_cut():
    c = Example(1000).run({})
    for active, _ in faults(c):
        for node in c.nodes:
            node.rules("input", "udp dport 5405 drop", priority=-300)
        c.wait(lambda: all(c.stack.online(node) == [node.name] for node in c.nodes), "each node is alone")
        time.sleep(SETTLE)
        for node in c.nodes:
            node.run("nft", "delete table inet test")
        c.settle()
        assert c.owners() == [active]


def test_daemon_hangs():
    c = Example(300).run({})
    for active, passive in faults(c):
        active.shell("kill -STOP $(cat /run/buoy/cluster.pid)")
        c.wait(lambda: passive in c.owners(), "the passive node takes over")
        time.sleep(SETTLE)
        active.shell("kill -CONT $(cat /run/buoy/cluster.pid)")
        c.settle()


def test_daemon_killed():
    c = Example(300).run({})
    for active, passive in faults(c):
        active.stop_daemon("KILL")
        c.wait(lambda: passive in c.owners(), "the passive node takes over")
        time.sleep(SETTLE)
        c.start(active)


@pytest.mark.parametrize("arp", ["whole", "lossy"])
def test_both_start_at_once(arp):
    c = Example().run({})
    for _ in faults(c):
        for node in c.nodes:
            node.cut_power()
        for node in c.nodes:
            node.power_on()
            if arp == "lossy":
                node.rules("input", "numgen random mod 3 0 drop", priority=-300, table="arp test")
        c.start(*c.nodes)
        c.wait(lambda: len(c.owners()) == 1, "one node has the floating IP")


def stranger(c):
    c.switch.plug(host := Host("stranger"), "eth0", f"192.168.4.{STRANGER}/27", mac=f"02:00:00:00:00:0{STRANGER}")
    return host


def test_stranger_has_the_address():
    c = Example()
    stranger(c).ip(f"address add {c.floating}/32 dev eth0")
    c.configure()
    c.shows(c.nodes[0], "crm status", "is no node of this cluster")
    c.settle()
    assert not c.owners()
    assert c.replies() == {(STRANGER,)}


def test_router_with_proxy_arp():
    c = Example()
    router = stranger(c)
    router.ip("link add far0 up type veth peer name far1", "link set far1 up", f"route add {c.floating}/32 dev far0")
    router.sysctl("ipv4/ip_forward=1", "ipv4/conf/eth0/proxy_arp=1")
    c.configure()
    c.wait(lambda: len(c.owners()) == 1, "one node has the floating IP")
    c.settle()
    assert any(STRANGER in hosts for hosts in c.replies())
    assert not any({1, 2} <= set(hosts) for hosts in c.replies())
