"""Each way to a cluster, and then reboots, a power-off and the removal."""
import contextlib
import re
import shutil

import pytest

from lab.container import packages
from lab.machine import Machine
from lab.manual.site import EXAMPLE, FLOATING, HEALTH, IDLE, INSTALL, UNPACK, boot, on, shows, wait
from lab.releases import copy_release, from_each
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, RELEASES, TOO_OLD, Stack
from lab.system import WORK, require, sh

BREAK, REPAIR = f"echo nonsense >>{HAPROXY_CFG}", f"sed -i /^nonsense/d {HAPROXY_CFG}"
DAEMON = "kill -0 $(cat /run/buoy/cluster.pid) && cat /run/buoy/cluster.pid"


def lives_on(site, target=FLOATING, remove="apt remove buoy"):
    site.settle(target)
    boots = {node.process for node in site.nodes}
    for node in site.nodes:
        node.attempt("systemctl reboot")
    require(120, lambda: not boots & {node.process for node in site.nodes}, "both nodes reboot")
    boot(*site.nodes)
    active = site.settle(target)
    other = site.nodes[2 - active.number]
    with site.load() if target == FLOATING else contextlib.nullcontext():
        if target == FLOATING:
            wait(active, "buoy metrics | grep -E '^buoy_protected_connections.* [0-9]{2}'", 20)
        active.attempt("systemctl poweroff")
        require(60, lambda: not active.is_on(), f"{active.name} is off")
        site.await_response(target)
        assert site.owners() == [other]
    boot(active)
    site.settle(target)
    on(other, remove)
    site.await_response(target)
    assert site.owners() == [active]
    on(other, "! pgrep -a 'buoy|haproxy'", f"test -s {HAPROXY_CFG} -a -s {AUTHKEY}")


def test_files(site):
    site.with_example()
    lives_on(site)


def test_init(site):
    site.with_init()
    lives_on(site, HEALTH)


def test_cloud(site):
    site.serve()
    desk = Machine("desk", 0, lambda _: None, Stack().layers())
    desk.power_on()
    # These machines reach no mirror, and have no other locale.
    on(desk, f"cp -r {EXAMPLE} files", "sed -i '/^package_upgrade/s/true/false/; s/en_US/C/' files/user-data")
    package, seed = next(packages().glob("buoy_*.deb")).name, "/var/lib/cloud/seed/nocloud"
    for node in site.add(2, booted=False):
        on(desk, f"buoy cloud-init --files files --package /root/{package} {node.name} >user-data")
        node.write(f"{seed}/user-data", desk.shell("cat user-data"))
        node.write(f"{seed}/meta-data", f"instance-id: {node.name}\nlocal-hostname: {node.name}\n")
        node.file("/etc/cloud/cloud-init.disabled").unlink()
        sh(f"chroot {node.root} cloud-init schema --config-file {seed}/user-data")
        node.power_on()
    for node in site.nodes:
        # The example's user-data ends with a reboot.
        wait(node, "test -e /var/lib/cloud/instance/boot-finished -a $(journalctl -q --list-boots | wc -l) -ge 2", 240)
    lives_on(site)


def upgrade_under_load(site):
    first = site.nodes[0]
    with site.load():
        # A refused file stops the upgrade, and no process. A draft stops nothing, because no balancer loads it.
        daemon = on(first, DAEMON)
        assert on(first, f"echo 'nonsense {{' >>{COROSYNC_CONF}", "! dpkg -i newer.deb", DAEMON) == daemon
        on(first, f"sed -i /^nonsense/d {COROSYNC_CONF}", BREAK, "dpkg --configure buoy", REPAIR)
        site.settle()
        for node in site.nodes:
            on(node, "apt install ./newer.deb")
            site.settle()
            on(node, IDLE, "cmp buoy /proc/$(cat /run/buoy/cluster.pid)/exe")
            journal = on(node, "journalctl -b -u buoy")
            assert not re.findall("(?i).*(?:left-over|remains running|unclean|changed on disk).*", journal)


def check_a_stopped_unit(node):
    """A unit that the cluster may start is checked with its own variables."""
    on(node, "crm configure primitive unit systemd:haproxy meta target-role=Stopped", "buoy check --upgrade")
    node.write("/etc/other.cfg", "nonsense\n")
    node.write("/etc/default/haproxy", 'EXTRAOPTS="-f /etc/other.cfg"\n')
    shows(node, "buoy check --upgrade", "other.cfg:1")
    on(node, "rm /etc/default/haproxy", "crm configure delete unit")


def install_before_an_upgrade(site, revision):
    site.add(2)
    sh(f"""cd {WORK}; dpkg-deb -R {packages()}/buoy_*.deb newer; sed -i 's/^Version: .*/&+1/' newer/DEBIAN/control
        dpkg-deb --root-owner-group -Znone -b newer""")
    for node in site.nodes:
        shutil.copy(WORK / "newer.deb", node.file("/root"))
        if revision != "current":
            copy_release(revision, node)
    site.with_example(INSTALL if revision == "current" else "apt install ./older/buoy_*.deb")
    site.settle()


@pytest.mark.parametrize("revision", [*from_each(RELEASES), "current"])
def test_upgrade(site, revision):
    install_before_an_upgrade(site, revision)
    on(site.nodes[0], "crm configure show >cluster.crm", "crm_verify -L")
    on(site.nodes, UNPACK)
    upgrade_under_load(site)
    check_a_stopped_unit(site.nodes[0])
    lives_on(site)


@pytest.mark.parametrize("first", ["active", "passive"])
@pytest.mark.parametrize("revision", from_each(RELEASES))
def test_either_node_can_be_upgraded_first(site, revision, first):
    install_before_an_upgrade(site, revision)
    active = site.settle()
    with site.load():
        for node in sorted(site.nodes, key=lambda node: (node is active) != (first == "active")):
            on(node, "apt install ./newer.deb")
            site.settle()


@pytest.mark.parametrize("revision", from_each([TOO_OLD]))
def test_package_refuses_before_anything_stops(site, revision):
    install_before_an_upgrade(site, revision)
    with site.load():
        for node in site.nodes:
            daemon = on(node, DAEMON)
            status, said = node.attempt("dpkg -i newer.deb")
            assert status and "to 0.10.0 first" in said and "Nothing was stopped" in said, said
            assert on(node, DAEMON) == daemon
