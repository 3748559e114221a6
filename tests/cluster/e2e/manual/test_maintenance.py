"""docs/maintenance.md, and the way back to the last release. The commands are read from the pages."""
import json
import re

import pytest

from lab.manual.pages import await_status, blocks, follow
from lab.manual.shop import MAP, fails_over, open_shop, page
from lab.manual.site import FLOATING, IDLE, boot, invite, on, shows, wait
from lab.releases import copy_release, from_each
from lab.stack import HAPROXY_CFG

AS_IN_THE_MANUAL, SECOND, NOTHING_DRAINS = True, "192.168.4.25", 105


def test_routine(site):
    (apply, undo), (move,) = blocks("Change haproxy.cfg"), blocks("Move the floating IP")
    leave, come_back = blocks("Reboot a node, or take it out of service")
    first, second = open_shop(site)
    with site.load():
        second.write(MAP, "/ closed\n")
        follow(second, apply)
        assert page(site) == "closed"
        follow(second, undo)
        assert page(site) == "open"
        follow(first, move)
        assert site.settle() is second
        follow(first, [command.replace("lb2", "lb1") for command in move])
        assert site.settle() is first
        assert "\nlocation" not in on(first, "crm configure show")
        assert "straight back" in on(first, "crm configure location home address 50: lb1", "! buoy move 2>&1")
        on(first, "crm configure delete home")
        follow(first, leave)
        assert site.owners() == [second]
        assert "no other node" in on(first, *leave, "! buoy node standby lb2 2>&1")
        assert [n["floating_ips"] for n in json.loads(on(first, "buoy node list --json"))] == [[], [FLOATING]]
    await_status(second, "Last event .*standby of lb1")
    first.shut_down()
    boot(first)
    await_status(first, "lb1 is in standby")
    on(first, "crm node online lb1", "crm node standby lb1", IDLE)
    assert on(first, *come_back).splitlines()[-1].startswith("OK: ")
    assert json.loads(on(first, "buoy history --json latest"))[0]["steps"]
    assert "split brain" in str(json.loads(on(first, "buoy check --json"))["warnings"])
    assert json.loads(on(first, "buoy drill --yes --json 2>/dev/null"))["passed"]
    assert fails_over(site) is second


def test_second_address(site):
    (load,), ((remove,),) = blocks("Add a floating IP"), blocks("Change the floating IP")
    first, _ = open_shop(site)
    with site.load():
        assert "broadcast" in on(first, "! buoy address add $(ip -4 r s table local | awk '/^broadcast 192/{a=$2} "
                                 "END{print a}') 2>&1")
        assert f"for {SECOND}:6443" in on(first, load[0])
        follow(first, load)
        await_status(first, f"{FLOATING}, {SECOND} on lb1")
        assert page(site, SECOND) == "open" and not site.responds(SECOND)
        on(first, rf"sed -i 's/^listen echo/&\n  bind {SECOND}:6443/' {HAPROXY_CFG}", "buoy apply")
        assert site.responds(SECOND)
    fails_over(site, SECOND)
    # The optional order is enough for a cold start.
    site.nodes[1].cut_power()
    boot(*site.nodes)
    boot(fails_over(site, SECOND))
    await_status(first)
    with site.load(f"tcp@{SECOND}"):
        assert "still bound" in on(first, f"! {remove} 2>&1")
        on(first, f"sed -i '/bind {FLOATING}/d' {HAPROXY_CFG}", "buoy apply", remove, remove, "buoy move")
    assert not site.owners()
    assert "no floating IP is served" in on(first, f"! buoy address remove {SECOND} 2>&1")


def test_changed_address(site):
    """The passive node must stand by for the new address, and never take the former one."""
    site.with_init()
    first, second = site.nodes
    await_status(first)
    on(first, f"crm resource param address set ip {SECOND}", IDLE)
    await_status(first, rf"(?s)\AOK.*{SECOND} on lb1")
    on(second, "ip monitor address >added &")
    first.cut_power()
    site.await_response(f"http://{SECOND}:8404/health")
    wait(second, f"grep {SECOND} added")
    assert FLOATING not in on(second, "cat added")


def test_maintenance_mode(site):
    begin, end = blocks("Maintenance mode")
    first, second = open_shop(site)
    with site.load():
        follow(second, begin)
        for node in site.nodes:
            on(node, "systemctl restart buoy")
            assert site.settle() is first
            await_status(node, r"(?s)\AWARNING.*is in maintenance mode")
        follow(second, end)
    boot(fails_over(site))
    assert site.settle() is second

    follow(first, [*begin, IDLE])
    second.cut_power()
    await_status(first, "lb2 offline")
    assert page(site) == ""
    on(first, await_status(first, "To do +(crm configure property .*)")[1], IDLE)
    site.await_response()


def test_add_and_remove(site):
    install, (invitation,), (join,) = blocks("Add a node")
    remove, = blocks("Remove a node")
    first, _ = open_shop(site)
    third, = site.add(1)
    with site.load():
        follow(third, install)
        assert join.removesuffix("CODE") in invite(first, invitation, third)
    on(first, "buoy move lb3")
    assert site.settle() is third and page(site) == "open"
    with site.load():
        follow(first, remove * 2)
        on(third, "! systemctl is-enabled buoy")
        invite(first, invitation, third)
        await_status(first, "lb1, lb2, lb3 online")
        on(first, "buoy node standby lb3", "buoy status --wait", "buoy node online lb3")
        on(site.nodes[1], "echo '# by hand' >>/etc/corosync/corosync.conf")
        status, said = first.attempt(remove[0])
        assert status == 2, said
        follow(first, [re.findall("run here: (.*)", said)[0], *remove])
    site.nodes.remove(third)
    for node in site.nodes:
        assert re.search(r"Expected votes: +2\n", on(node, "corosync-quorumtool -s"))
    fails_over(site)


def test_remove_with_crm(site):
    site.with_init()
    first, second = site.nodes
    on(second, "systemctl disable --now buoy")
    assert re.search(r"Expected votes: +1\n", on(first, "crm cluster remove lb2", "corosync-quorumtool -s"))


def test_drained_server(site):
    """Its connections count on whichever node, also those of a process from before a reload."""
    first, second = open_shop(site)
    assert "no server for new clients" in on(second, "! buoy server drain echo/first 2>&1")
    drain = "buoy server drain echo/first --force --wait --timeout 2"
    with site.client.socket(FLOATING) as held:
        held.settimeout(5)
        held.connect((FLOATING, 6443))
        for change in "true", "buoy reload", "buoy move lb2":
            on(first, change)
            status, said = second.attempt(drain)
            assert status == 2 and "1 connections" in said, said
    assert "DRAIN, 0 connections" in on(second, drain)
    on(first, "buoy server ready first")
    assert site.responds()


@pytest.mark.parametrize("revision", from_each(["73a14406"]))
def test_go_back(site, revision):
    def check(version):
        for node in site.nodes:
            shows(node, "/proc/$(cat /run/buoy/cluster.pid)/exe --version", version)
            assert not re.search("buoy|haproxy", on(node, "systemctl reload haproxy", "systemctl --failed"))
        boot(fails_over(site))
        site.settle()

    leave, (drain,), install = blocks("Downgrade")
    earlier = {"73a14406": "0.10.0"}[revision]
    upgrade, = blocks("Upgrade without downtime")
    first, second = open_shop(site)
    current = on(first, "buoy --version")
    for node in site.nodes:
        copy_release(revision, node)
        # Until the next release both packages have the same name.
        on(node, "mkdir newer", "mv buoy_*.deb newer", "cp older/buoy_*.deb .")
        # dpkg asks only about files that were edited.
        on(node, "echo '# ours' | tee -a /etc/default/haproxy /etc/logrotate.d/haproxy")
    with site.load():
        for node, status in (second, NOTHING_DRAINS), (first, 0):
            follow(node, leave)
            assert node.attempt(drain)[0] == status
            follow(node, [line.replace("VERSION", earlier) for line in install])
    check(earlier)
    with site.load():
        for node in site.nodes:
            follow(node, ["rm buoy_*.deb", "mv newer/buoy_*.deb .", *upgrade])
            await_status(node)
    check(current)


def test_unit_would_not_start(site):
    site.with_init()
    node = site.nodes[1]
    for slip in "systemctl mask buoy", "systemctl disable buoy && systemctl enable --runtime buoy":
        on(node, slip)
        await_status(node, "The unit buoy is not enabled on lb2")
        on(node, "systemctl unmask buoy && systemctl enable buoy")
        await_status(node)
