"""Which notify scripts run, and when a node takes the floating IP, after a conversion from keepalived."""
import re
import socket
import time

import pytest

from lab.network import Host
from lab.releases import from_each
from lab.stack import HAPROXY_CFG, Keepalived, Stack, release
from lab.system import PROGRAM, require, until

from .keepalived_shapes import BACKUPS, TRACKS, expand, instance, script
from .pair import Pair

NOTIFY = "notify /usr/bin/role root"
ROLE = '#!/bin/sh\n[ "$3" != BACKUP ] || sleep "$(cat /run/slow 2>/dev/null || echo 2)"\necho "$3" >>/run/ran\n'
UPLINK = script("weight -60", "uplink", 'script "/usr/bin/test ! -e /run/cut"')
BEHIND_SNAT = """defaults
 timeout connect 1s
 timeout client 9s
 timeout server 9s
listen web
 bind :80
 server a 192.0.2.9:8080 check inter 1s
"""
# A revision stands for today's program with the cluster that this release has converted.
STORED = from_each(["fd56a343", "d6e402c7"])
STACKS = pytest.mark.parametrize("stack", ["buoy", "keepalived", *STORED])


class Site(Pair):
    """n1 serves when it is made."""

    def __init__(self, stack, conf, *options, prepare=lambda node: None, status=0):
        super().__init__("keepalived" if stack == "keepalived" else "buoy")
        self.neighbour = Host("neighbour")
        self.switch.plug(self.neighbour, "eth0", "192.0.2.9/24")
        self.power_on()
        self.first, self.second = self.values()
        for node in self.values():
            node.write("/usr/bin/role", ROLE, 0o755)
            prepare(node)
        if self.stack == "buoy":
            crm = self.migrate([expand(conf, 1), expand(conf, 2)], "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12",
                               *options, program=PROGRAM if stack == "buoy" else release(stack), status=status)
            for node in self.values():
                if (listeners := node.file("/etc/corosync/haproxy.cfg")).exists():
                    node.write(HAPROXY_CFG, listeners.read_text())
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

    def await_status(self, pattern):
        return require(60, lambda: re.search(pattern, self.first.attempt("buoy status")[1], re.DOTALL),
                       f"the status has '{pattern}'", 1)

    def await_scripts(self, node, *states):
        require(30, lambda: node.attempt("cat /run/ran")[1].split() == [*states], f"{node.name} has run {states}", 0.3)


@STACKS
def test_master_has_the_last_word_in_a_cold_start(stack):
    site = Site(stack, instance(NOTIFY, states=BACKUPS))
    site.await_scripts(site.first, "BACKUP", "MASTER")
    site.await_scripts(site.second, "BACKUP")


@pytest.mark.parametrize("stack", ["buoy", "keepalived"])
@pytest.mark.parametrize("weight", ["-2", "2 reverse"], ids=["negative", "reverse"])
def test_number_in_a_tracked_file_changes_the_priority(stack, weight):
    conf = "track_file load {; file /run/load; };" + instance(f"track_file {{; load weight {weight}; }}",
                                                              priorities="150|100")
    site = Site(stack, conf, prepare=lambda node: node.write("/run/load", "0\n"))
    site.first.shell("echo 20 >/run/load")
    assert not until(8, lambda: site.has_address(site.second))
    site.first.shell("echo 100 >/run/load")
    site.await_owner(site.second)
    # The lowest priority still serves if the other node has a fault.
    site.second.shell("echo 127 >/run/load")
    site.await_owner(site.first)


def test_new_check_that_fails_is_refused():
    site = Site("buoy", instance())
    for number in 1, 2:
        conf = script(command="script /usr/bin/false") + instance(TRACKS)
        site.first.write(f"/root/n{number}.conf", expand(conf, number))
    status, said = site.first.attempt("buoy migrate --apply n1.conf n2.conf")
    assert status == 1 and "check alive fails on this node" in said and site.has_address(site.first), said


@pytest.mark.parametrize("stack", STORED)
def test_changed_parameter_of_a_stored_cluster_runs_no_script(stack):
    site = Site(stack, instance(NOTIFY, states=BACKUPS))
    site.await_scripts(site.first, "BACKUP", "MASTER")
    site.tool("crm", "--wait", "resource", "param", "web-notify", "set", "on_stop", "true")
    time.sleep(4)
    site.await_scripts(site.first, "BACKUP", "MASTER")
    site.await_scripts(site.second, "BACKUP")


def test_changed_route_that_differs_between_the_nodes_is_added():
    def conf(network):
        return instance(f"virtual_routes {{; {network}/24 via 192.0.2.9 src <192.0.2.11|192.0.2.12>; }}")

    def apply(number, network, node):
        site.first.write(f"/root/n{number}.conf", expand(conf(network), number))
        site.tool("migrate", "--apply", "n1.conf", "n2.conf")
        assert f"{network}/24 via 192.0.2.9" in node.run("ip", "route")

    site = Site("buoy", conf("198.51.100.0"))
    apply(1, "203.0.113.0", site.first)
    site.tool("node", "standby", "n1")
    apply(2, "198.18.0.0", site.second)


@pytest.mark.parametrize("addresses, changed", [
    ("{} dev eth1; 192.0.2.20/24", "10.9.0.21/24"), ("192.0.2.20/24; {} dev eth1", "10.9.0.21/24"),
    ("192.0.2.20/24; {} dev eth1", "10.9.0.20/25"), ("192.0.2.20/24; {} dev eth1", "10.9.0.20/24 label eth1:db")],
    ids=["first", "second", "netmask", "label"])
def test_route_outlasts_a_change_of_its_interfaces_only_address(addresses, changed):
    def conf(address):
        return instance("virtual_routes {; 198.18.0.0/24 via 10.9.0.1; }", addresses=addresses.format(address))

    def await_route():
        require(10, lambda: "198.18.0.0/24 via 10.9.0.1" in site.first.run("ip", "route"), "n1 has the route")

    site = Site("buoy", conf("10.9.0.20/24"), prepare=lambda node: node.ip(
        "link add eth1 type veth peer name far", "link set eth1 up", "link set far up"))
    await_route()
    for number in 1, 2:
        site.first.write(f"/root/n{number}.conf", expand(conf(changed), number))
    site.tool("migrate", "--apply", "--force", "n1.conf", "n2.conf")
    require(10, lambda: re.findall(r"inet (\S+)", site.first.run("ip", "address", "show", "eth1"))
            == changed.split()[:1], "n1 has only the new address")
    await_route()


@pytest.mark.parametrize("shape", ["instance", "sync-group"])
def test_route_outlasts_a_new_address_in_front_of_its_own(shape):
    def conf(new=""):
        routes, own = "virtual_routes {; 198.18.0.0/24 via 10.9.0.1; }", "10.9.0.20/24 dev eth1"
        if shape == "instance":
            return instance(routes, addresses=f"192.0.2.20/24; {new}; {own}")
        return ("vrrp_sync_group both {; group {; web; api; }; };" + instance(addresses=f"192.0.2.20/24; {new}")
                + instance(routes, "api", 21, addresses=own))

    def await_route():
        require(10, lambda: "198.18.0.0/24 via 10.9.0.1" in site.first.run("ip", "route"), "n1 has the route")

    site = Site("buoy", conf(), prepare=lambda node: node.ip(
        "link add eth1 type veth peer name far", "link set eth1 up", "link set far up"))
    await_route()
    for number in 1, 2:
        site.first.write(f"/root/n{number}.conf", expand(conf("192.0.2.21/24"), number))
    site.tool("migrate", "--apply", "n1.conf", "n2.conf")
    assert "192.0.2.21/24" in site.first.run("ip", "address")
    await_route()
    assert "Nothing differs." in site.tool("migrate", "--apply", "n1.conf", "n2.conf")


def test_changed_address_runs_no_command_of_a_resource_made_by_hand():
    site = Site("buoy", instance())
    site.tool("crm", "-w", "configure", text="""primitive own ocf:buoy:Notify params on_active="echo >>/run/own"
        clone own-clone own meta promotable=true
        location own-anywhere own-clone rule $role=Promoted 10: defined #uname
        colocation own-with-address inf: own-clone:Promoted web""")
    require(20, site.first.file("/run/own").exists, "the command has run")
    for number in 1, 2:
        site.first.write(f"/root/n{number}.conf", expand(instance(addresses="192.0.2.20/24 label eth0:1"), number))
    site.tool("migrate", "--apply", "--force", "n1.conf", "n2.conf")
    assert "eth0:1" in site.first.run("ip", "address")
    assert site.first.file("/run/own").read_text() == "\n"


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
    only_first = script("weight 2", "vpn", 'script "/usr/bin/test -e /run/vpn-n1"')
    site = Site(stack, only_first + UPLINK + instance(f"track_script {{; vpn; uplink; }}; {NOTIFY}", states=BACKUPS),
                *["--check", "vpn=service", "--check", "uplink=preference"] * (stack != "fd56a343"),
                prepare=lambda node: node.write(f"/run/vpn-{node.name}", ""))
    site.await_scripts(site.second, "BACKUP")
    site.first.shell("touch /run/cut")
    site.await_owner(site.second, 20)


# 0.6.0 did not convert preempt_delay.
@pytest.mark.parametrize("stack", ["buoy", "keepalived", STORED[1]])
def test_delay_counts_after_a_weighted_check(stack):
    site = Site(stack, UPLINK + instance("track_script {; uplink; }; <preempt_delay 15|>", states=BACKUPS))
    site.first.shell("touch /run/cut")
    site.await_owner(site.second)
    site.first.shell("rm /run/cut")
    assert not until(14, lambda: site.has_address(site.first), 0.3)
    site.await_owner(site.first)


@pytest.mark.parametrize("stack", ["buoy", "keepalived"])
def test_nopreempt_in_one_file(stack):
    site = Site(stack, UPLINK + instance("track_script {; uplink; }; <nopreempt|>", states=BACKUPS))
    site.first.shell("touch /run/cut")
    site.await_owner(site.second, 20)
    site.first.shell("rm /run/cut")
    assert not until(15, lambda: site.has_address(site.first), 0.3)
    site.second.cut_power()
    site.await_owner(site.first)


@pytest.mark.parametrize("stack", ["buoy", *STORED])
def test_stateless_service_waits_for_no_script(stack):
    site = Site(stack, UPLINK + instance(f"track_script {{; uplink; }}; {NOTIFY}", states=BACKUPS), "--stateless",
                *["--check", "uplink=preference"] * (stack != "fd56a343"))
    site.second.shell("echo 50 >/run/slow; systemctl restart buoy")
    site.tool("crm_resource", "--wait")
    site.first.shell("touch /run/cut")
    site.await_owner(site.second, 20)


def test_virtual_server_of_the_node_itself_checks_the_service():
    def serve(node):
        node.enable("db", "exec redis-server --port 3306 --dir /run --protected-mode no")

    site = Site("buoy", instance("nopreempt", states=BACKUPS) + """virtual_server 192.0.2.20 3306 {; delay_loop 2;
        lb_kind DR; real_server <192.0.2.11|192.0.2.12> 3306 {; notify_down "pkill keepalived";
        TCP_CHECK {; connect_timeout 3; }; }; }""", prepare=serve)
    site.await_status("^OK: clients are served by n1, and a failover would work")
    assert "the check port-3306 would be deleted" in site.first.attempt("buoy migrate --apply n1.conf")[1]
    assert "Nothing differs." in site.tool("migrate", "--apply", "n1.conf", "n2.conf")
    site.first.shell("systemctl stop db")
    site.await_owner(site.second, 20)
    site.await_status("^WARNING: clients are served by n2.*the check port-3306 fails on n1")


@pytest.mark.parametrize("stack", from_each(["d6e402c7"]))
def test_stored_listener_for_a_server_on_loopback_stays(stack):
    def conf(priorities):
        return script() + instance(TRACKS, priorities=priorities) + """virtual_server 192.0.2.20 80 {; delay_loop 2;
            lb_kind DR; real_server 127.0.0.1 80 {; TCP_CHECK {; connect_timeout 3; }; }; }"""

    def is_served():
        return site.neighbour.run("curl", "-sm2", "--noproxy", "*", "192.0.2.20", check=False)

    def serve(node):
        node.enable("web", "exec python3 -m http.server -b 127.0.0.1 -d /mnt 80")

    site = Site(stack, conf("150|100"), prepare=serve, status=2)
    require(30, is_served, "clients are served")
    for number in 1, 2:
        site.first.write(f"/root/n{number}.conf", expand(conf("160|110"), number))
    site.tool("migrate", "--apply", "n1.conf", "n2.conf")
    require(10, is_served, "clients are still served")


def test_two_primaries_are_a_warning():
    primary = script("weight 60", "primary", 'script "/usr/bin/test -e /run/primary"')
    site = Site("buoy", primary + instance("track_script {; primary; }", states=BACKUPS), "--check", "primary=role")
    site.first.shell("touch /run/primary")
    site.await_status("^OK")
    site.second.shell("touch /run/primary")
    site.await_status("^WARNING.*cause: The check primary passes on n1 and n2")
    site.second.shell("rm /run/primary")
    site.await_status("^OK")


def test_status_names_the_source_line_behind_snat():
    def prepare(node):
        node.write(HAPROXY_CFG, BEHIND_SNAT)
        node.shell("nft 'add table ip site; add chain ip site out { type nat hook postrouting priority 100; };"
                   "add rule ip site out tcp dport 8080 snat to 192.0.2.20'")

    site = Site("buoy", instance(states=BACKUPS), prepare=prepare)
    with site.neighbour.entered():
        server = socket.create_server(("192.0.2.9", 8080), backlog=1000)
    with server:
        line = site.await_status("SNAT.*this line: (source 192.0.2.20)")[1]
        site.first.write(HAPROXY_CFG, f"{BEHIND_SNAT} {line}\n")
        site.first.attempt("buoy apply")
        site.await_status("^OK")
