"""Protected connections outlive their balancer and their node."""
import re
import resource
import time

import pytest

from lab.failover.example import ADDRESS, BACK_OFF, Example, rounds
from lab.stack import HAPROXY_CFG

HUNDRED = dict(stream=40, idle=35, busy=20, upload=5)
# Connections for one client process.
BATCH = 7000


def crashes(c, age=0):
    for _ in rounds():
        active, passive = c.roles()
        c.await_protected(active)
        time.sleep(age)
        c.begin()
        active.cut_power()
        c.await_owner(passive)
        time.sleep(BACK_OFF)
        c.judge("crash", may_fail=True)
        c.start(active)
        c.begin()
        time.sleep(BACK_OFF)
        c.report("no crash")


@pytest.mark.parametrize("held", [dict(busy=1), HUNDRED, HUNDRED | dict(idle=4435, trickle=500)],
                         ids=["one", "hundred", "thousands"])
def test_crashes(held):
    crashes(Example(splice="on").run(held))


@pytest.mark.skipif(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 42_000,
                    reason="needs a hard limit of 42,000 descriptors: maxconn is at most half of it")
def test_crashes_with_20000_connections():
    c = Example(splice="on").run(HUNDRED | dict(idle=5435, trickle=500))
    # A kernel whose ports run short searches long for each.
    c.client.sysctl("ipv4/tcp_tw_reuse=1", "ipv4/ip_local_port_range=2000 65001")
    for _ in range(2):
        c.roles()[0].shell("buoy reload")
        c.connect(dict(idle=BATCH), interval=0.05)
    crashes(c)


def test_crashes_with_ipv6():
    c = Example(splice="on", ipv6=True)
    # A connection that changes its address family is not protected.
    c.edit(HAPROXY_CFG, r"kube-mast0(\d):6443", r"fd00:4::2\1:6443")
    crashes(c.run(HUNDRED))


def test_crashes_with_packet_loss():
    c = Example(splice="on").run(HUNDRED)
    for hook, port in ("input", "sport"), ("output", "dport"):
        c.client.rules(hook, f"tcp {port} 6443 numgen random mod 100 < 1 drop")
    crashes(c)


def test_crashes_after_the_client_timeout():
    crashes(Example(splice="on").run(HUNDRED), age=21)


def test_balancer_dies_and_then_its_node():
    c = Example(splice="on").run()
    active, passive = c.roles()
    c.await_protected(active)
    before = active.shell("cat /run/haproxy.pid").strip()
    active.shell(f"kill -KILL {before}")
    c.shows(active, "cat /run/haproxy.pid", rf"^(?!{before}$)\d+$")
    c.judge("balancer killed", may_fail=True)
    active.cut_power()
    c.await_owner(passive)
    time.sleep(2)
    c.judge("crash", may_fail=True)


def test_sessions_behind_rules_are_shut_down_and_logged():
    """More close at once than the socket between balancer and daemon holds, in both directions."""
    c = Example(splice="on")
    c.edit(HAPROXY_CFG, r"log /dev/log\tlocal0", "log ring@ends local0")
    c.edit(HAPROXY_CFG, "default_backend", """tcp-request connection reject if { src 203.0.113.0/24 }
        tcp-request content set-var(sess.word) str(kept)
        log-format "%ts at %fi:%fp %[var(sess.word)]"
        default_backend""")
    c.edit(HAPROXY_CFG, r"\Z", "ring ends\n  size 4000000\n")
    active, _ = c.run(dict(idle=1500)).roles()
    c.await_protected(active)
    active.runtime(";".join(f"shutdown sessions server kubernetes-master-nodes/kube-mast0{i}" for i in (1, 2, 3)))
    c.wait(lambda: active.runtime("show events ends").count(f"K- at {c.floating}:6443 kept") >= c.held,
           "all are logged")


def test_protection_is_the_default_and_its_parameter_restarts_nothing():
    c = Example(splice=None).run()
    active, passive = c.roles()
    balancer = active.shell("cat /run/haproxy.pid")
    c.shows(passive, "crm status", rf"\(on {active.name}\):\t {c.held} of ")
    assert 'protection="yes": expected auto, on or off' in active.shell(
        f"! crm resource param {ADDRESS} set protection yes >/dev/null")
    for mode in "off", "on", "auto":
        c.crm(c.nodes[0], f"resource param {ADDRESS} set protection {mode}")
        c.nothing_lost(mode)
    assert (c.owners(), active.shell("cat /run/haproxy.pid")) == ([active], balancer)
    assert re.search(f"Reload +{ADDRESS}", logs := c.logs())
    assert f"{ADDRESS} start on {active.name}" in logs and f"{ADDRESS} stop on" not in logs
    active.cut_power()
    c.await_owner(passive)
    c.shows(passive, "crm status", f"{c.held} unprotected: no other node is online")
    c.judge("crash", may_fail=True)
