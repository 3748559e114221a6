"""What other programs, or an earlier release, have left on a machine must not stop the next ordinary step."""
import functools

import pytest

from lab.container import DEBIAN_12, DEBIAN_13, packages
from lab.manual.site import FLOATING, IDLE, INSTALL, on, wait
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, corosync_conf, release
from lab.system import require
from lab.year import steps, ways
from lab.year.pair import Pair, Way

UNIT = "[Unit]\n{}\n[Service]\nExecStart=/bin/sleep infinity\n"
INIT_SCRIPT = """#!/bin/sh
### BEGIN INIT INFO
# Provides: script
### END INIT INFO
exec systemctl $1 script.service
"""
RELEASE = "f1068cb9"


def on_debian(*suites):
    return pytest.mark.parametrize("suite", [
        pytest.param(s, marks=pytest.mark.prepare(call=functools.partial(Pair.prepare, s))) for s in suites])


@on_debian(DEBIAN_12, DEBIAN_13)
def test_units_that_are_ordered_before_the_daemon(suite):
    """One directly, one through its dependent unit, and one behind an init script."""
    node, = Pair(Way(ways.tutorial, suite=suite)).add(1)
    for name, order in (("direct", "Before=buoy.service"), ("script", "Before=buoy.service"), ("base", ""),
                        ("dependent", "Requires=base.service\nAfter=base.service\nBefore=buoy.service")):
        node.write(f"/etc/systemd/system/{name}.service", UNIT.format(order))
    node.write("/etc/init.d/script", INIT_SCRIPT, 0o755)
    on(node, INSTALL, f"buoy init --no-invite --address {FLOATING}", "crm configure primitive direct systemd:direct",
       "crm configure primitive base systemd:base", "crm configure primitive script lsb:script", IDLE,
       "systemctl start dependent", "systemctl is-active direct base script")
    for command in "restart", "stop":
        node.shell(f"systemctl {command} buoy", 15)
        if command == "restart":
            wait(node, f"{IDLE} && test $(systemctl is-active direct base script | grep -cx active) = 3", 30)
    assert node.attempt("systemctl is-active direct base script")[1].split() == ["inactive"] * 3
    assert "timed out" not in node.own_logs().lower()


# The release's daemon can crash when it gives up the spare link over which it has just been told so.
@pytest.mark.logs("RingWire.TryOpen")
@pytest.mark.prepare(call=functools.partial(release, RELEASE))
@on_debian(DEBIAN_13)
def test_upgrade_heals_the_spare_link(suite):
    """0.5.0 has stored link 0's addresses for the spare link."""
    pair = Pair(Way(ways.tutorial, suite=suite))
    first, second = pair.add(2)
    pair.serve()
    pair.deb = next(packages(release(RELEASE), release(RELEASE).parents[1]).glob("buoy_*.deb"))
    for node in pair.nodes:
        pair.install(node)
        node.write(AUTHKEY, bytes(range(256)), 0o400)
    pair.write(COROSYNC_CONF, corosync_conf({"lb1": "lb1", "lb2": "lb2"}))
    pair.write(HAPROXY_CFG, ways.SERVICES)
    on(pair.nodes, "systemctl enable --now buoy")
    wait(first, ways.BOTH_ONLINE)
    first.shell("crm configure", text=f"""property stonith-enabled=false
        primitive address IPaddr2 params ip={FLOATING}
        primitive haproxy ocf:heartbeat:haproxy
        group service address haproxy
        commit\n""")
    pair.await_ready()
    for node in second, first, second, first:
        on(node, "systemctl restart buoy")
        require(10, lambda: f"\nnode {node.number} " in node.file("/var/lib/corosync/spare_link").read_text(),
                "the release has stored a wrong address")
    wait(first, "journalctl -u buoy | grep 'link 0: UDP port .* is in use'")

    pair.make_newer_package()
    on(pair.nodes, "systemctl stop buoy", "buoy drain --now || true")
    for node in pair.nodes:
        pair.install(node)
    on(pair.nodes, "systemctl start buoy")
    pair.await_ready()
    pair.check("the upgrade")
    steps.reboot_in_turn(pair)
    assert not pair.findings
    assert not any("\nnode " in node.file("/var/lib/corosync/spare_link").read_text() for node in pair.nodes)
