"""Slips that need systemd or the package."""
import re

import pytest

from lab.container import with_package
from lab.manual.site import FLOATING, invite
from lab.slips import setups
from lab.slips.judge import healthy, looming, slip
from lab.system import each, require, sh

pytestmark = pytest.mark.prepare(call=with_package)
INIT = f"{setups.INIT} --address {FLOATING}"
OWN_UNIT = """[Service]
ExecStart=/usr/bin/buoy balancer -db -f /etc/haproxy/haproxy.cfg
RuntimeDirectory=haproxy
[Install]
WantedBy=multi-user.target
"""
GENERATOR = """#!/bin/sh
mkdir -p "$1/multi-user.target.wants"
ln -s /etc/systemd/system/site.service "$1/multi-user.target.wants"
"""
ONE_SHOT = "Type=oneshot\nKillMode=process\nExecStartPre=mkdir -p /run/haproxy"


def invitation(node):
    """The command for the new node."""
    node.write("/root/invitation", "")
    node.shell("setsid -f buoy invite >invitation 2>&1")
    return require(60, lambda: re.findall("(buoy join .*)\n", node.file("/root/invitation").read_text()), "a code")[0]


@looming
def test_unit_is_not_enabled(scene):
    for node in setups.booted(scene):
        node.shell("systemctl disable buoy")


@slip
def test_node_reboots_without_its_unit(scene):
    _, passive = setups.booted(scene)
    for node in scene.nodes:
        node.shell("systemctl disable buoy")
    scene.reboot(passive)


def own_service(scene, unit):
    """Its check always passes. Returns the nodes."""
    first, second = setups.booted_first(scene)
    scene.write("/etc/systemd/system/site.service", unit)
    first.write("/root/cluster.crm", f"""property stonith-enabled=no serve-alone=true
        primitive address IPaddr2 params ip={FLOATING} op monitor interval=20s
        primitive alive ocf:buoy:Check params script=true op monitor interval=1s
        clone alive-clone alive meta service-of=address
        """)
    each(lambda node: node.shell("systemctl enable --now site"), scene.nodes)
    invite(first, "buoy init --service site --crm cluster.crm", second)
    return scene.await_ok()


@slip
def test_unit_stops_beside_a_check_that_always_passes(scene):
    own_service(scene, OWN_UNIT)[0].shell("systemctl stop site")


@healthy
def test_unit_only_starts_its_service(scene):
    own_service(scene, OWN_UNIT.replace("-db", "-D").replace("RuntimeDirectory=haproxy", ONE_SHOT))


@healthy
def test_generator_enables_the_unit(scene):
    """Debian starts each instance of PostgreSQL in this way."""
    for node in own_service(scene, OWN_UNIT):
        node.write("/etc/systemd/system-generators/site", GENERATOR, 0o755)
        node.shell("systemctl disable site && systemctl is-enabled site | grep enabled-runtime")
    scene.reboot(*scene.nodes)
    scene.await_service()


@slip
def test_init_runs_on_both_nodes(scene):
    first, second = setups.booted_first(scene)
    first.shell(INIT)
    scene.attempt(second, INIT, 20)


@slip
def test_init_is_interrupted(scene):
    first, second = setups.booted_first(scene)
    for seconds in 0.2, 1:
        scene.attempt(first, f"timeout -s INT {seconds} {INIT}")
    invite(first, f"buoy init --address {FLOATING}", second)


@slip
def test_join_has_a_wrong_code_or_name(scene):
    first, second = setups.booted_first(scene)
    first.shell(INIT)
    join = invitation(first)
    scene.attempt(second, join[:-2] + ("33" if join.endswith("22") else "22"), 20)
    scene.attempt(second, f"hostname {first.name}; {join}", 20)


@slip
def test_clone_joins(scene):
    first, second = setups.booted_first(scene)
    first.shell(INIT)
    sh(f"tar -C {first.root} -c etc/corosync var/lib/buoy | tar -C {second.root} -x")
    scene.reboot(second)
    scene.attempt(second, invitation(first), 20)


@slip
def test_disk_returns_to_before_the_join(scene):
    _, passive = setups.booted(scene)
    passive.cut_power()
    sh(f"cd {passive.root}; rm -r etc/corosync/* var/lib/buoy/*")
    scene.power_on(passive)


@slip
def test_haproxy_is_installed(scene):
    active, _ = setups.booted(scene)
    install = "apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold haproxy"
    assert "a node of a cluster" in active.shell(f"! {install} 2>&1", 180)


@slip
def test_haproxy_unit_is_enabled(scene):
    for node in setups.booted(scene):
        scene.attempt(node, "systemctl enable --now haproxy")


@slip
def test_both_nodes_are_upgraded_at_once(scene):
    each(lambda node: node.shell("dpkg -i buoy_*.deb && systemctl restart buoy", 180), setups.booted(scene))


@slip
def test_networking_is_restarted(scene):
    for node in setups.booted(scene) * 3:
        node.shell("systemctl restart networking")


@pytest.mark.logs("chroot")
@slip
def test_standby_is_refused_its_chroot(scene):
    """Its files are valid, so only the standby balancer's real start shows the fault."""
    active, passive = setups.booted(scene)
    scene.edit(active, "global\n", "global\n  chroot /var/lib/haproxy\n")
    active.shell("buoy apply --yes")
    passive.write("/etc/systemd/system/buoy.service.d/filter.conf", "[Service]\nSystemCallFilter=~chroot:ENOMEM\n")
    passive.shell("systemctl daemon-reload; systemctl restart buoy")
