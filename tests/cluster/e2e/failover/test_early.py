"""Early takeover with the example's token of 3 s: what it gains in a crash, and what it costs without one."""
import time

import pytest

from lab.failover.example import ADDRESS, BACK_OFF, Example, rounds


@pytest.fixture
def c():
    c = Example(splice="on").run(dict(stream=40, idle=40, busy=20))
    c.crm(c.nodes[0], f"resource param {ADDRESS} set early_takeover true")
    return c


def ready(c):
    active, passive = c.roles()
    c.shows(passive, "cat /run/buoy/balancer-haproxy-resource.workers", r"^\d")
    # The waiting balancer checks its servers.
    time.sleep(2)
    c.await_protected(active)
    c.begin()
    return active, passive


@pytest.mark.parametrize("off", [BACK_OFF, 0], ids=["crash", "reboot"])
def test_early_takeover(c, off):
    for _ in rounds():
        active, passive = ready(c)
        active.cut_power()
        c.await_owner(passive)
        time.sleep(off)
        c.start(active)
        time.sleep(BACK_OFF - off)
        c.judge("crash", may_fail=True)


def test_cut_off_for_a_second(c):
    for _ in rounds():
        active, _ = ready(c)
        with c.switch.blocked(active):
            time.sleep(1)
        time.sleep(BACK_OFF)
        c.settle()
        assert c.owners() == [active]
        c.judge("cut", may_fail=True)


def test_calm(c):
    ready(c)
    for _ in rounds():
        time.sleep(60)
        c.judge("a minute")
        assert "is answered here for now" not in c.logs()
