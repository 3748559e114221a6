"""Each way to a cluster, and then reboots, a power-off and the removal."""
import contextlib
import re
import shutil

import pytest

from lab.container import packages
from lab.known import Broken
from lab.machine import Machine
from lab.manual.site import EXAMPLE, FLOATING, HEALTH, IDLE, INSTALL, UNPACK, boot, on, shows, wait
from lab.releases import copy_release, from_each
from lab.stack import AUTHKEY, HAPROXY_CFG, RELEASES, Stack
from lab.system import WORK, require, sh

BREAK, REPAIR = f"echo nonsense >>{HAPROXY_CFG}", f"sed -i /^nonsense/d {HAPROXY_CFG}"
DAEMON = "kill -0 $(cat /run/buoy/cluster.pid) && cat /run/buoy/cluster.pid"
# The first release had no package, and left users and directories to the operator.
FIRST_INSTALL = """older/buoy install --prefix /usr/local && useradd -r haproxy &&
    mkdir -p /etc/corosync /etc/haproxy /var/lib/haproxy /var/log/corosync /run/haproxy &&
    cp -r /usr/local/share/buoy/errors /etc/haproxy"""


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


def upgrade_under_load(site, is_packaged):
    first, by_hand = site.nodes[0], "./buoy install --prefix /usr/local"
    with site.load():
        # A refused file stops the upgrade, and no process.
        daemon = on(first, DAEMON)
        assert on(first, BREAK, "! dpkg -i newer.deb" if is_packaged else f"! {by_hand}", DAEMON) == daemon
        on(first, REPAIR, *["dpkg --configure buoy"] * is_packaged)
        for node in site.nodes:
            on(node, "apt install ./newer.deb" if is_packaged else f"{by_hand} && systemctl restart buoy")
            site.settle()
            on(node, IDLE, "cmp buoy /proc/$(cat /run/buoy/cluster.pid)/exe")
            journal = on(node, "journalctl -b -u buoy")
            assert not re.findall("(?i).*(?:left-over|remains running|unclean|changed on disk).*", journal)


def check_a_stopped_unit(node):
    """A unit that the cluster may start is checked with its own variables."""
    status, output = node.attempt("crm configure primitive unit systemd:haproxy meta target-role=Stopped")
    if status:
        raise Broken({"unit-refused": output})
    on(node, "buoy check --upgrade")
    node.write("/etc/other.cfg", "nonsense\n")
    node.write("/etc/default/haproxy", 'EXTRAOPTS="-f /etc/other.cfg"\n')
    shows(node, "buoy check --upgrade", "other.cfg:1")
    on(node, "rm /etc/default/haproxy", "crm configure delete unit")


@pytest.mark.parametrize("revision", [*from_each(RELEASES), "current"])
def test_upgrade(site, revision):
    first, _ = site.add(2)
    is_packaged = revision != RELEASES[0]
    sh(f"""cd {WORK}; dpkg-deb -R {packages()}/buoy_*.deb newer; sed -i 's/^Version: .*/&+1/' newer/DEBIAN/control
        dpkg-deb --root-owner-group -Znone -b newer""")
    for node in site.nodes:
        shutil.copy(WORK / "newer.deb", node.file("/root"))
        if revision in RELEASES:
            copy_release(revision, node)
    site.with_example({"current": INSTALL, RELEASES[0]: FIRST_INSTALL}.get(revision, "apt install ./older/buoy_*.deb"))
    site.settle()
    on(first, "crm configure show >cluster.crm", "crm_verify -L")
    on(site.nodes, UNPACK)
    findings = {}
    for step in lambda: upgrade_under_load(site, is_packaged), lambda: check_a_stopped_unit(first):
        try:
            step()
        except Broken as broken:
            # A known failure must not hide the remaining steps.
            findings |= dict.fromkeys(broken.promises, str(broken))
    if revision in RELEASES:
        # An upgrade does not turn protection on, and the power-off needs it.
        on(first, "crm resource param virtual-ip-resource set protection auto")
    lives_on(site, remove="apt remove buoy" if is_packaged else "buoy uninstall")
    if findings:
        raise Broken(findings)
