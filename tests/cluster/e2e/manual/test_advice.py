"""A fault is planted, and what `buoy status` prints under "To do" must cure it."""
import re
import shutil

import pytest

from lab.manual.pages import await_status
from lab.manual.shop import MAP, PEM, fails_over, open_shop, page
from lab.manual.site import IDLE, INSTALL, boot, invite, on, shows, wait
from lab.stack import AUTHKEY, HAPROXY_CFG
from lab.system import certificate

AS_IN_THE_MANUAL = True
LIKE_A_POD = "env BUOY_POD=1 PATH=/root/pod "


def advice(node, problem, prefix=""):
    return await_status(node, f"{problem}.*\n +To do +(.*)", command=f"{prefix}buoy status")[1]


def obey(node, problem, prefix=""):
    """The command is the end of the advice."""
    on(node, prefix + re.findall(r"(?:^|: )((?:buoy|crm|corosync-\w+) (?:(?!\. ).)*)$",
                                 advice(node, problem, prefix))[0], IDLE)


def commit(node):
    """The advice on an edit begins with the command that commits it, and ends with the one that drops it."""
    on(node, re.match(rf"On {node.name}: (buoy [^.]*)\. ", advice(node, f"An edit on {node.name}"))[1], IDLE)


@pytest.mark.parametrize("prefix", ["", LIKE_A_POD], ids=["package", "pod"])
def test_advice(site, prefix):
    first, second = open_shop(site)
    on(first, "mkdir pod", "ln -s /usr/bin/buoy pod")
    for fault, problem in [
            ("crm node standby lb2 reboot", "lb2 is in standby"),
            ("crm node maintenance lb2", "lb2 is in maintenance"),
            ("crm node maintenance lb1", "lb1 is in maintenance"),
            ("crm configure property maintenance-mode=true", "maintenance mode"),
            ("crm resource unmanage address", "would not start"),
            ("crm resource maintenance address on", "would not start"),
            ("crm resource ban haproxy lb2", "would not start"),
            ("crm configure location never address -inf: lb2", "would not start"),
            ("crm resource failcount haproxy set lb2 INFINITY", "would not start"),
            ("crm -F configure property stonith-enabled=yes", "no fence device"),
            ("crm resource stop haproxy", "haproxy has target-role"),
            ("crm resource stop address", "20 has target-role"),
            ("kill -9 $(cat /run/haproxy.pid)", "haproxy failed on lb1"),
            ("crm configure primitive more IPaddr2 params ip=192.168.4.25", "is on lb2, where no balancer runs")]:
        on(first, fault, IDLE)
        obey(first, problem, prefix)
        await_status(first, f"(?s)\\A(?!.*{problem})\\w+: clients are served by lb., and a failover would work")
        assert page(site) == "open"
    assert page(site, "192.168.4.25") == "open"

    on(first, "crm node standby lb2", "crm node standby lb1", IDLE)
    obey(first, "No node holds", prefix)
    site.await_response()

    on(first, "crm configure property serve-alone=false", IDLE)
    second.cut_power()
    first.cut_power()
    boot(first)
    obey(first, "No quorum. .*until all nodes have met", prefix)
    site.await_response()


def test_advice_on_files(site):
    first, second = open_shop(site)
    second.write(MAP, "/ closed\n")
    obey(first, "An edit on lb2")
    await_status(first)
    assert second.file(MAP).read_text() == "/ open\n"
    for text in "closed", "open":
        on(site.nodes, f"echo / {text} >{MAP}")
        commit(first)
        assert page(site) == text
        await_status(first)

    outside = "/etc/ssl/private/site.pem"
    on(site.nodes, f"cp {PEM} {outside}")
    on(first, f"sed -i 's|{PEM}|{outside}|' {HAPROXY_CFG}", "buoy apply")
    first.write(outside, certificate("renewed"), 0o600)
    commit(first)
    fails_over(site)
    shows(second, "curl -skv https://localhost", "CN=renewed")


def test_advice_on_a_failed_start(site):
    first, _ = open_shop(site)
    on(site.nodes, "mkdir /srv/sockets")
    on(first, rf"sed -i 's|^listen echo|&\n  bind /srv/sockets/echo|' {HAPROXY_CFG}", "buoy apply --yes")
    on(site.nodes, "rm -r /srv/sockets && sync")
    for node in site.nodes:
        node.cut_power()
    boot(*site.nodes)
    wait(first, "test $(crm status | grep -c 'haproxy.* start.* on lb\\|haproxy_start_0 on lb') = 2")
    shows(first, "buoy status --json", "it checks again by itself")
    on(site.nodes, "mkdir /srv/sockets")
    await_status(first, seconds=90)
    fails_over(site)


def test_advice_on_a_wrong_key(site):
    first, second = open_shop(site)
    on(second, "systemctl stop buoy", f"rm {AUTHKEY}", "corosync-keygen")
    assert "On lb2: systemctl start buoy" in advice(first, "lb2 is offline")
    on(second, "systemctl start buoy")
    for node, other in (first, second), (second, first):
        assert "firewall" not in await_status(node, f"To do +192.168.4.1{other.number} has another authkey.*")[0]
    shutil.copy(first.file(AUTHKEY), second.file(AUTHKEY))
    on(second, "systemctl restart buoy")
    fails_over(site)
    assert "authkey" not in advice(site.owners()[0], "is offline")


def test_advice_on_a_deleted_node(site):
    first, dead = open_shop(site)
    new = site.replace(dead, 3)
    on(new, INSTALL)
    assert advice(first, "lb2 is offline").endswith("buoy node remove lb2 --force")

    on(first, "buoy invite >refused 2>&1 & echo $! >inviting")
    wait(first, "grep 'buoy join' refused")
    shows(new, on(first, "grep 'buoy join' refused"), "lb2 has a vote")
    shows(first, "crm node delete lb2", "crm cluster remove lb2")
    shows(new, on(first, "grep 'buoy join' refused"), "lb2 has a vote")
    assert not new.file(AUTHKEY).exists()
    on(first, "kill $(cat inviting)")

    obey(first, "lb2 has a vote")
    invite(first, advice(first, "no other node").rpartition(": ")[2], new)
    await_status(first, seconds=60)
    assert fails_over(site) is first
