"""docs/recover.md. The commands are read from the page."""
import re
import shutil

import pytest

from lab.manual.pages import await_status, blocks, follow
from lab.manual.shop import PEM, fails_over, open_shop, page
from lab.manual.site import IDLE, boot, invite, on, shows
from lab.system import require

AS_IN_THE_MANUAL, BACKUP, SHOW = True, "/root/buoy-backup.tar.gz", "crm configure show"
# As the manual of 0.6.0 has it.
WITH_TAR = ["install -m 600 /dev/null buoy-backup.tar.gz",
            "tar -czf buoy-backup.tar.gz --ignore-failed-read /etc/haproxy /etc/corosync /etc/default/haproxy "
            "/etc/default/buoy* /var/lib/buoy/cib /var/lib/buoy/acme /var/lib/corosync/ringid_*"]


@pytest.mark.parametrize("maker", ["buoy", "tar"])
def test_restore(site, maker):
    (back_up,), (restore, check) = blocks("Back up"), blocks("Restore both nodes")
    old = open_shop(site)
    configuration = on(old[1], "crm resource param address set drain_idle 7min", IDLE, SHOW)
    on(old[1], "echo OWN=backup >>/etc/default/haproxy")
    follow(old[1], back_up if maker == "buoy" else WITH_TAR)
    assert old[1].file(BACKUP).stat().st_mode & 0o777 == 0o600
    for node in old:
        node.cut_power()
    assert page(site) == ""

    for node in [site.replace(node, node.number) for node in old]:
        shutil.copy(old[1].file(BACKUP), node.file(BACKUP))
        follow(node, [*restore[:-1], "[ $(hostname) = lb2 ] || echo OWN=lb1 >>/etc/default/haproxy", restore[-1]])
        assert f"OWN={'lb1' if node.name == 'lb1' else 'backup'}" in on(node, "cat /etc/default/haproxy")
        require(30, lambda: page(site) == "open", "the page is served")
    for node in site.nodes:
        follow(node, [restore[-1], *check])
        assert on(node, SHOW) == configuration
        assert node.file(PEM).stat().st_mode & 0o777 == 0o600
    on(site.nodes, "systemctl reload haproxy")
    fails_over(site)


@pytest.mark.parametrize("name", ["lb2", "lb3"])
def test_replace(site, name):
    install, (invitation,), (join,) = blocks("With the same name and address")
    remove, = blocks("With another name or address")
    first, dead = open_shop(site)
    on(first, "crm resource move address lb2", IDLE, "crm resource clear address")
    assert fails_over(site) is dead
    new = site.replace(dead, int(name[-1]))
    with site.load():
        if name != dead.name:
            follow(first, remove)
        follow(new, install)
        assert join.removesuffix("CODE") in invite(first, invitation, new)
        await_status(first)
    assert re.search(r"Expected votes: +2\n", on(first, "corosync-quorumtool -s"))
    with site.load():
        new.shut_down()
        await_status(first, f"{name} offline")
        boot(new)
    assert fails_over(site) is first


def test_earlier_cib(site):
    (listing,), (copy, show, compare), unpack, load = blocks("Return to an earlier CIB")
    first, second = open_shop(site)
    await_status(first, "\nClients")
    good = on(first, SHOW)
    follow(second, *blocks("Back up"))

    on(first, "crm resource param address set ip 192.168.4.26", IDLE)
    require(40, lambda: page(site) == "", "the mistake ends the service")
    await_status(first, r"(?s)\A(?!.*\nClients)")
    on(second, copy.replace("NUMBER", re.findall(r"cib-(\d+)", on(second, listing))[0]), show)
    assert re.search(r"\n-.*ip=192.168.4.26.*\n\+.*ip=192.168.4.20", second.attempt(compare)[1])
    follow(second, load)
    assert on(first, SHOW) == good and page(site) == "open"
    await_status(first, r"(?s)\A(?!.*192.168.4.26)")

    with site.load():
        on(first, "crm configure location never address -inf: lb2", "crm node standby lb2", IDLE)
        follow(second, ["rm earlier.xml", *unpack, *load])
    assert on(first, SHOW) == good
    boot(fails_over(site))
    site.settle()
    shows(first, SHOW, good)
