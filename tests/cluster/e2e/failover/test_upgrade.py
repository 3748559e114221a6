"""A pair that runs a release is upgraded node by node, while an operator works."""
import functools
import re
import time

import pytest

from lab.failover.example import ADDRESS, SETTLE, Example
from lab.known import Broken
from lab.releases import from_each
from lab.stack import RELEASES, TOO_OLD, release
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


def refusal(node, command):
    status, said = node.attempt(command)
    assert status, said
    return said


def kill_old_processes(node):
    """As the check's refusal says."""
    for pid in re.findall(r"process id (\d+)", node.attempt("buoy check --upgrade")[1]):
        node.attempt(f"kill {pid}")


@pytest.mark.parametrize("revision", from_each([TOO_OLD]))
def test_too_old_is_refused(revision):
    """The pair serves all the time: through the checks, and while a new daemon tries to join."""
    c = Example()
    c.install(release(revision), *c.nodes)
    active, passive = c.run().roles()
    c.install(PROGRAM, passive)
    said = refusal(passive, "buoy check --upgrade")
    assert "cluster daemon with process id" in said and "0.9.0" in said and "to 0.10.0 first" in said, said
    assert "to 0.10.0 first" in refusal(passive, "buoy status")

    passive.stop_daemon()
    passive.start_daemon()
    c.wait(lambda: f"this node cannot take part: {active.name} runs Buoy 0.9.0" in c.logs(), "the new daemon refuses")
    c.wait(lambda: passive.attempt("systemctl is-active buoy")[0], "it exits")
    time.sleep(SETTLE)
    assert c.owners() == [active]
    seen, replies = c.report("a new daemon has tried to join")
    assert seen.served and not seen.failed and not seen.ended and len(replies) == 1


@pytest.mark.parametrize("revision", from_each([TOO_OLD]))
@pytest.mark.prepare(call=functools.partial(release, RELEASES[0]))
def test_check_finds_the_other_node_too_old(revision):
    c = Example()
    old, recent = c.nodes
    c.install(release(revision), old)
    c.install(release(RELEASES[0]), recent)
    c.run()
    c.install(PROGRAM, recent)
    assert f"{old.name} runs Buoy 0.9.0" in refusal(recent, "buoy check --upgrade")
    c.nothing_lost("the check has refused")


@pytest.mark.parametrize("revision", from_each([TOO_OLD]))
def test_too_old_node_is_sent_away(revision):
    c = Example()
    active, passive = c.run().roles()
    passive.stop_daemon()
    c.install(release(revision), passive)
    passive.start_daemon()
    c.wait(lambda: c.logs().count("asked for the end of this node") >= 3, "the old daemon exits at each start")
    assert f"{passive.name} runs Buoy 0.9.0, which is too old" in c.logs()
    passive.shell("systemctl stop buoy")
    c.install(PROGRAM, passive)
    kill_old_processes(passive)
    c.start(passive)
    assert c.owners() == [active]
    seen, replies = c.report("an old daemon has tried to join")
    assert seen.served and not seen.failed and not seen.ended and len(replies) == 1


@pytest.mark.parametrize("revision", from_each([TOO_OLD]))
def test_too_old_balancer_blocks_the_daemon(revision):
    c = Example()
    c.install(release(revision), *c.nodes)
    former, active = c.run().roles()
    former.stop_daemon()
    c.await_owner(active)
    c.install(PROGRAM, former)
    for said in refusal(former, "buoy check --upgrade"), refusal(former, "buoy cluster"):
        assert re.search(r"balancer with process id \d+ runs Buoy 0.9.0", said) and "drain keeper" in said, said
    c.nothing_lost("the daemon has refused to start")
    former.shell("buoy drain --now")
    c.wait(lambda: not former.attempt("buoy check --upgrade")[0], "nothing old is left")
