"""A pair that runs a release is upgraded node by node, while an operator works."""
import re

import pytest

from lab.failover.example import ADDRESS, Example
from lab.known import Broken
from lab.releases import from_each
from lab.stack import RELEASES, release
from lab.system import PROGRAM

ADD = "primitive {} ocf:heartbeat:IPaddr2 params ip=192.168.4.{} cidr_netmask=24 meta target-role=Stopped\n"


def upgrade(c, node):
    c.install(PROGRAM, node)
    # New tools with the old daemon.
    assert len(c.stack.online(node)) == 2
    node.shell("crm configure", text=ADD.format(f"tool-{node.name}", 90 + node.number))
    c.restart(node)
    c.nothing_lost(f"{node.name} upgraded")


def work(c, when):
    for node in c.nodes:
        node.shell("crm configure", text=ADD.format(name := f"{when}-{node.name}", 70 + node.number))
        node.shell(f"crm configure delete {name} && crm resource failcount {ADDRESS} set {node.name} 0")
        c.settle()
    for typed_on in 0, 1:
        active, passive = roles = c.roles()
        c.crm(roles[typed_on], f"node standby {active.name}")
        c.settle()
        assert c.owners() == [passive]
        c.crm(active, f"node online {active.name}")
        c.settle()
        c.nothing_lost(f"moved from {active.name}")


@pytest.mark.parametrize("first", ["active", "passive"])
@pytest.mark.parametrize("revision", from_each(RELEASES))
def test_rolling_upgrade(revision, first):
    c = Example()
    c.install(release(revision), *c.nodes)
    one, two = c.run().roles()[::1 if first == "active" else -1]
    upgrade(c, one)
    work(c, "first")
    active, passive = c.roles()
    passive.cut_power()
    c.wait(lambda: c.stack.online(active) == [active.name], "the crash is noticed")
    active.shell("crm_resource --wait")
    c.start(passive)
    # The connections that drained there are lost.
    c.await_reconnected(0)
    c.judge("the passive node crashed", ended=None)
    upgrade(c, two)
    work(c, "second")
    # Replicas that differ are made equal again, and only the log shows that.
    signs = {"diverged": "is not the DC's", "dropped": "dropped", "unreadable": "cannot (be read|decode)"}
    if found := {name: line[0] for name, sign in signs.items() if (line := re.search(f".*{sign}.*", c.logs()))}:
        raise Broken(found)
