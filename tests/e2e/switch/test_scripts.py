"""Which notify scripts run, and when a node takes the floating IP, after a conversion from keepalived."""
import re
import time

import pytest

from lab.network import Host
from lab.stack import Keepalived, Stack
from lab.system import require, until

from .keepalived_shapes import BACKUPS, TRACKS, expand, instance, script
from .pair import Pair

NOTIFY = "notify /usr/bin/role root"
ROLE = '#!/bin/sh\n[ "$3" != BACKUP ] || sleep "$(cat /run/slow 2>/dev/null || echo 2)"\necho "$3" >>/run/ran\n'
UPLINK = script("weight -60", "uplink", 'script "/usr/bin/test ! -e /run/cut"')
STACKS = pytest.mark.parametrize("stack", ["buoy", "keepalived"])


class Site(Pair):
    """n1 serves when it is made."""

    def __init__(self, stack, conf, *options):
        super().__init__(stack)
        self.switch.plug(Host("neighbour"), "eth0", "192.0.2.9/24")
        self.power_on()
        self.first, self.second = self.values()
        for node in self.values():
            node.write("/usr/bin/role", ROLE, 0o755)
        if stack == "buoy":
            crm = self.migrate([expand(conf, 1), expand(conf, 2)], "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12",
                               *options)
            for node in self.values():
                Stack().enable(node)
            require(90, lambda: "Online: [ n1 n2 ]" in self.tool("crm_mon", "-1", check=False), "both are online")
            self.tool("crm", "configure", text=crm)
        else:
            Keepalived().start(self.first, expand(conf, 1))
            self.await_owner(self.first)
            Keepalived().start(self.second, expand(conf, 2))
        self.await_owner(self.first)

    def has_address(self, node):
        return "192.0.2.20/" in node.run("ip", "address")

    def await_owner(self, node, seconds=60):
        require(seconds, lambda: self.has_address(node), f"{node.name} has the floating IP", 0.3)

    def await_scripts(self, node, *states):
        require(30, lambda: node.attempt("cat /run/ran")[1].split() == [*states], f"{node.name} has run {states}", 0.3)


@STACKS
def test_master_has_the_last_word_in_a_cold_start(stack):
    site = Site(stack, instance(NOTIFY, states=BACKUPS))
    site.await_scripts(site.first, "BACKUP", "MASTER")
    site.await_scripts(site.second, "BACKUP")


def test_changed_file_and_restarted_daemon_run_no_script():
    def conf(priorities, route, more=""):
        return script() + instance(f"{NOTIFY}; {more}; virtual_routes {{; {route} via 192.0.2.9; }}", states=BACKUPS,
                                   priorities=priorities)

    site = Site("buoy", conf("150|100", "198.51.100.0/24"))
    site.await_scripts(site.first, "BACKUP", "MASTER")
    site.await_scripts(site.second, "BACKUP")
    for number in 1, 2:
        site.first.write(f"/root/n{number}.conf", expand(conf("160|110", "203.0.113.0/24", TRACKS), number))
    site.tool("migrate", "--apply", "n1.conf", "n2.conf", "--into", "/etc/corosync")
    assert re.findall(r"(\S+) via 192.0.2.9", site.first.run("ip", "route")) == ["203.0.113.0/24"]
    time.sleep(4)
    site.await_scripts(site.first, "BACKUP", "MASTER")
    site.await_scripts(site.second, "BACKUP")

    site.tool("crm", "--wait", "configure", "property", "maintenance-mode=true")
    site.first.shell("systemctl restart buoy")
    require(60, lambda: site.tool("crm_mon", "-1", check=False).count("Promoted n1") == 2, "n1 is found active")
    site.tool("crm", "--wait", "configure", "property", "maintenance-mode=false")
    time.sleep(4)
    site.await_scripts(site.first, "BACKUP", "MASTER")


@STACKS
def test_weights_decide_beside_a_check_that_fails_by_design(stack):
    only_first = script("weight 2", "vpn", 'script "/usr/bin/test <x|y> = x"')
    site = Site(stack, only_first + UPLINK + instance(f"track_script {{; vpn; uplink; }}; {NOTIFY}", states=BACKUPS),
                "--check", "vpn=service", "--check", "uplink=preference")
    site.await_scripts(site.second, "BACKUP")
    site.first.shell("touch /run/cut")
    site.await_owner(site.second, 20)


@STACKS
def test_delay_counts_after_a_weighted_check(stack):
    site = Site(stack, UPLINK + instance("track_script {; uplink; }; <preempt_delay 15|>", states=BACKUPS))
    site.first.shell("touch /run/cut")
    site.await_owner(site.second)
    site.first.shell("rm /run/cut")
    assert not until(14, lambda: site.has_address(site.first), 0.3)
    site.await_owner(site.first)


@STACKS
def test_nopreempt_in_one_file(stack):
    site = Site(stack, UPLINK + instance("track_script {; uplink; }; <nopreempt|>", states=BACKUPS))
    site.first.shell("touch /run/cut")
    site.await_owner(site.second, 20)
    site.first.shell("rm /run/cut")
    assert not until(15, lambda: site.has_address(site.first), 0.3)
    site.second.cut_power()
    site.await_owner(site.first)


def test_stateless_service_waits_for_no_script():
    site = Site("buoy", UPLINK + instance(f"track_script {{; uplink; }}; {NOTIFY}", states=BACKUPS), "--stateless",
                "--check", "uplink=preference")
    site.second.shell("echo 50 >/run/slow; systemctl restart buoy")
    site.tool("crm_resource", "--wait")
    site.first.shell("touch /run/cut")
    site.await_owner(site.second, 20)
