"""Variants of the manual's procedures."""
import re
import time

import pytest

from lab.manual.pages import await_status
from lab.manual.shop import fails_over, open_shop
from lab.manual.site import FLOATING, IDLE, INSTALL, invite, on, shows, wait
from lab.stack import COROSYNC_CONF
from lab.system import require

AS_IN_THE_MANUAL, SECOND = True, "192.168.4.25"


def test_known_name_at_another_address(site):
    site.with_init()
    first, dead = site.nodes
    await_status(first)
    new = site.replace(dead, 3)
    on(new, "hostname lb2", INSTALL)
    shows(new, "buoy status", "To join a cluster, run buoy invite")
    on(first, ": >invitation; buoy invite >invitation 2>&1 &")
    invitation = first.file("/root/invitation")
    join, = require(30, lambda: re.findall("(buoy join .*)\n", invitation.read_text()), "a code")
    status, output = new.attempt(join)
    assert status and "buoy node remove lb2 --force" in output


def test_address_changes_and_moves(site):
    """The previous owner must stand by for the new address, and never take the former one."""
    site.with_init()
    first, second = site.nodes
    await_status(first)
    changed = on(first, "crm configure show").replace(FLOATING, SECOND)
    first.write("/root/new.crm", f"{changed}\nlocation prefer address 100: lb2\n")
    on(first, "crm configure load update new.crm", IDLE)
    time.sleep(8)
    await_status(first, rf"(?s)\AOK.*{SECOND} on lb2")
    on(first, "ip monitor address >added &")
    second.cut_power()
    wait(first, f"grep {SECOND} added")
    assert FLOATING not in on(first, "cat added")


def test_machine_of_another_cluster_joins(site):
    """Its CIB has the higher version."""
    first, dead = open_shop(site)
    new = site.replace(dead, 3)
    on(new, INSTALL, "buoy init --no-invite", "for i in $(seq 30); do crm_attribute -n batch-limit -v $i; done")
    await_status(first, "lb2 is offline")
    on(first, "crm cluster remove -F lb2")
    with site.load():
        invite(first, "buoy invite | sed -u 's/buoy join/& --force/'", new)
        await_status(first, "lb1, lb3 online")
        on(first, "buoy apply")
        await_status(first)
    assert "batch-limit" not in on(first, "crm configure show")
    on(new, "grep batch-limit /var/lib/buoy/before-join-*/cib/cib.xml")
    fails_over(site)


@pytest.mark.parametrize("closed", [0, 1], ids=["active", "passive"])
def test_heartbeat_port_closes(site, closed):
    first, _ = nodes = open_shop(site)
    with site.load():
        on(nodes[closed],
           "nft 'table inet own { chain in { type filter hook input priority 0; udp dport 5415 drop; }; }'")
        for node in nodes:
            await_status(node, "To do +Open UDP port 5415")
        on(first, "buoy drill --yes --timeout 10")
        on(nodes[closed], "nft delete table inet own")
    fails_over(site)


def test_status_names_a_wrong_corosync_conf(site):
    node, = site.add(1)
    on(node, INSTALL, "buoy init --no-invite", "systemctl stop buoy", f"sed -i 's/^totem {{/totem/' {COROSYNC_CONF}")
    await_status(node, f"Cause +{COROSYNC_CONF}:")
