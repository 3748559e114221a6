"""docs/maintenance.md, and the way back to the last release. The commands are read from the pages."""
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
        follow(first, leave)
        assert site.owners() == [second]
    await_status(second, "Last event .*standby of lb1")
    first.shut_down()
    boot(first)
    await_status(first, "lb1 is in standby")
    follow(first, come_back)
    assert fails_over(site) is second


def test_second_address(site):
    lines, load = blocks("Add a floating IP")
    first, _ = open_shop(site)
    first.write("/root/address-2.crm", "\n".join([*lines, ""]))
    with site.load():
        follow(first, load)
        await_status(first, f"{FLOATING}, {SECOND} on lb1")
        assert page(site, SECOND) == "open" and not site.responds(SECOND)
        on(first, rf"sed -i 's/^listen echo/&\n  bind {SECOND}:6443/' {HAPROXY_CFG}", "buoy apply")
        assert site.responds(SECOND)
    fails_over(site, SECOND)
    # The optional order is enough for a cold start.
    site.nodes[1].cut_power()
    boot(*site.nodes)
    fails_over(site, SECOND)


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
    install, (invitation,), (join,), spread, apply = blocks("Add a node")
    stop, remove = blocks("Remove a node")
    first, _ = open_shop(site)
    third, = site.add(1)
    with site.load():
        follow(third, install)
        assert join.removesuffix("CODE") in invite(first, invitation, third)
        follow(first, spread)
        await_status(first, "lb1, lb2, lb3 online")
        follow(first, apply)
    on(first, "crm resource move address lb3", IDLE, "crm resource clear address")
    assert site.settle() is third and page(site) == "open"
    with site.load():
        follow(third, stop)
        follow(first, remove)
    site.nodes.remove(third)
    for node in site.nodes:
        assert re.search(r"Expected votes: +2\n", on(node, "corosync-quorumtool -s"))
    fails_over(site)


@pytest.mark.parametrize("revision", from_each(["33c0b20d", "f1068cb9", "fd56a343"]))
def test_go_back(site, revision):
    def check(version):
        for node in site.nodes:
            shows(node, "/proc/$(cat /run/buoy/cluster.pid)/exe --version", version)
            assert not re.search("buoy|haproxy", on(node, "systemctl reload haproxy", "systemctl --failed"))
        boot(fails_over(site))
        site.settle()

    protect, leave, (drain,), install = blocks("Go back")
    earlier = {"33c0b20d": "0.4.0", "f1068cb9": "0.5.0", "fd56a343": "0.6.0"}[revision]
    upgrade, = blocks("Upgrade without downtime")
    first, second = open_shop(site)
    current = on(first, *protect, "buoy --version")
    for node in site.nodes:
        copy_release(revision, node)
        # dpkg asks only about files that were edited.
        on(node, "cp older/buoy_*.deb .", "echo '# ours' | tee -a /etc/default/haproxy /etc/logrotate.d/haproxy")
    with site.load():
        for node, status in (second, NOTHING_DRAINS), (first, 0):
            follow(node, leave)
            assert node.attempt(drain)[0] == status
            follow(node, [line.replace("VERSION", earlier) for line in install])
            assert earlier != "0.4.0" or "udp-asked" not in on(node, "nft list ruleset")
    check(earlier)
    with site.load():
        for node in site.nodes:
            follow(node, [f"rm buoy_{earlier}*.deb", *upgrade])
            await_status(node)
    check(current)
