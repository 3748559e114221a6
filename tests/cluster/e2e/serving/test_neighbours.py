"""Buoy beside the node's other software: containers, firewalls, bridges, IPsec and UDP services."""
import contextlib
import re
import select
import socket
import time

import pytest

from lab import traffic
from lab.explore.install import install
from lab.explore.site import CLIENT, FRONT, OUTSIDE, PODS, ROUTER, SERVER_PORTS, Site
from lab.explore.verdict import Situation
from lab.stack import HAPROXY_CFG, Stack
from lab.system import now, require
from lab.traffic import PORTS, Client

OWN_PORTS = "meta l4proto { tcp, udp } th dport { 5404, 5405, 5415, 5416 } accept"


def start(prepare=lambda site, node: None, protection="auto", **choices):
    site = Site(Situation(**choices), Stack())
    for node in site.nodes:
        prepare(site, node)
    install(site)
    site.nodes[0].shell(f"crm --wait resource param {resource(site)} set protection {protection}")
    [active] = require(20, site.owners, "a node is active")
    await_standby(active)
    return site, active, site.next_to(active)


def resource(site):
    return re.search(r"primitive (\S+) \S*IPaddr2", site.nodes[0].shell("crm configure show"))[1]


def await_standby(node):
    def is_ready():
        return "is ready to take over" in node.attempt("buoy status")[1] and "Slow" not in node.shell("crm status")

    require(30, is_ready, "a standby is ready", 1)


def clients(site):
    client = Client(site.client, [f"{site.situation.protocol}@{site.floating[0]}"], 0.05)
    require(20, lambda: client.unserved() < 0.5, "clients are served")
    return client


def move(site, active):
    active.shell(f"crm node standby {active.name}")
    require(20, lambda: site.owners() == [site.next_to(active)], "the floating IP has moved")


def hold_drain(site, node):
    """A connection with another program on the node, which keeps a drain going."""
    listener, client = node.socket(site.floating[0]), site.client.socket(site.floating[0])
    listener.bind(("", 2222))
    listener.listen()
    client.connect((site.floating[0], 2222))
    return client, listener.accept()[0], listener.close()


def address_on(site, node, interface):
    return f"addr add {site.own(FRONT, node.number)} dev {interface}", f"link set {interface} up", \
        f"route replace default via {site.address(FRONT, ROUTER)} dev {interface}"


def bridge(site, node, clear="addr flush dev eth0"):
    node.ip(f"link add br0 address 02:00:00:00:01:0{node.number} up type bridge", "link set eth0 master br0", clear,
            *address_on(site, node, "br0"))


def test_standing_neighbours():
    """Published ports, a packet mark, a stateful firewall that also filters output, and a bridge."""
    def prepare(site, node):
        bridge(site, node)
        known = "ct state established,related accept", "ct state invalid drop"
        node.rules("input", "iif lo accept", *known, OWN_PORTS, f"tcp dport {{ {PORTS['tcp']}, 2222 }} accept", "drop",
                   table="ip firewall")
        node.rules("output", "meta mark set 0xc00",
                   f"ip saddr {site.address(OUTSIDE, CLIENT)} tcp flags syn counter", known[0], OWN_PORTS,
                   f"tcp dport {PORTS['tcp']} reject with tcp reset", table="ip firewall")

    site, first, second = start(prepare, servers="masqueraded")
    client, held = clients(site), hold_drain(site, first)
    client.open(["echo", "echo", "echo", "watch", "watch", "watch"])
    require(10, lambda: re.search(r"\):\s+[1-9]\d* of", first.shell("crm status")), "a connection is protected")
    move(site, first)
    moved = now()
    time.sleep(6)
    assert first.name in second.shell("buoy drain")
    del held
    seen = client.end()
    assert (seen.failed, {c.why for c in seen.connections}) == ([], {""})
    assert sum(at > moved for times in seen.served.values() for at in times) > 50
    assert all("counter packets 0 " in node.run("nft", "list table ip firewall") for node in site.nodes)

    first.shell(f"crm --wait node online {first.name}")
    await_standby(first)
    client = clients(site)
    client.open(["echo", "echo"])
    second.cut_power()
    # Half of the servers have died with that node, until their checks fail.
    time.sleep(5)
    require(30, lambda: client.unserved() < 0.5 and client.faultless() > 4, "all new clients are served")


@pytest.mark.parametrize("published", ["before", "later"])
def test_published_port_during_a_drain(published):
    """Later: the balancer has found a plain server at that port, and connects from the floating IP."""
    def publish(site, node):
        traffic.serve(site.pods[node], **SERVER_PORTS)
        node.rules("output", f"fib daddr type local tcp dport {SERVER_PORTS['tcp']} "
                   f"dnat ip to {site.address(PODS, 2)}", kind="nat", priority=-100)

    site, active, standby = start(*[publish] * (published == "before"), servers="nodes", clients="masqueraded")
    client, held = clients(site), hold_drain(site, active)
    move(site, active)
    time.sleep(1)
    if published == "later":
        publish(site, standby)
    site.pods[standby].rules("input", f"ip saddr {site.floating[0]} tcp flags syn counter")
    time.sleep(5)
    assert client.end().failed == []
    assert ("packets 0 " in site.pods[standby].run("nft", "list ruleset")) == (published == "before")
    del held


@pytest.mark.parametrize("addressing", ["ipv4", "ipv6"])
def test_ipsec_policy_is_not_passed_by(addressing):
    """Without a security association the policy lets nothing out."""
    site, active, _ = start(addressing=addressing)
    active.shell(f"sed -i 's/ check.*//' {HAPROXY_CFG}; buoy apply")
    client = clients(site)
    active.ip(f"xfrm policy add src {site.address(FRONT, active.number)} dst {site.server_addresses[0]} "
              "proto tcp dir out tmpl proto esp")
    require(10, lambda: client.unserved() > 2, "nothing reaches the server in clear text")
    active.ip("xfrm policy flush")
    client.open(["echo"])
    require(10, lambda: re.search(r"\):\s+[1-9]\d* of", active.shell("crm status")), "a connection is protected")


@pytest.mark.parametrize("files, clears", [("init", "all"), ("init", "its-own"), ("example", "all")])
def test_interface_joins_a_bridge(files, clears):
    """The example names the interface, so there the other node must take over."""
    site, active, _ = start(files=files)
    client = clients(site)
    bridge(site, active, *[f"addr del {site.own(FRONT, active.number)} dev eth0"] * (clears == "its-own"))
    time.sleep(4)
    require(10, lambda: client.unserved() < 0.5 and client.faultless() > 3, "clients are served")
    assert site.floating[0] not in active.run("ip", "address", "show", "eth0")
    site.stack.await_members(site.nodes, 20)


def test_interface_is_made_again():
    """A macvlan stands for a bond. As with ifupdown, it gets its address before it is up."""
    def ifup(site, node):
        node.ip("addr flush dev eth0", "link set eth0 arp off",
                f"link add lan link eth0 address 02:00:00:00:11:0{node.number} type macvlan")
        for line in address_on(site, node, "lan"):
            node.ip(line)
            time.sleep(0.2)

    site, active, standby = start(ifup)
    standby.ip("link del lan")
    time.sleep(1)
    ifup(site, standby)
    time.sleep(3)
    await_standby(active)


@pytest.mark.parametrize("addressing, prepare", [
    pytest.param("ipv6", lambda _, node: node.sysctl("ipv6/conf/lo/disable_ipv6=1"), id="ipv6"),
    pytest.param("ipv4", lambda _, node: node.ip("link set lo arp off"), id="arp")])
def test_drain_although_lo_has_no(addressing, prepare):
    site, active, _ = start(prepare, "off", addressing=addressing)
    client = clients(site)
    client.open(["echo"])
    move(site, active)
    time.sleep(3)
    seen = client.end()
    assert (seen.failed, {c.why for c in seen.connections}) == ([], {""})


@pytest.mark.parametrize("addressing", ["ipv4", "ipv6"])
def test_udp_service_on_a_draining_node_falls_silent(addressing):
    """A VPN's client would otherwise go on hearing a server that it cannot reach."""
    def is_heard():
        with contextlib.suppress(OSError):
            server.sendto(b"keepalive", peer)
        return bool(select.select([client], [], [], 0.5)[0] and client.recv(99))

    site, active, _ = start(addressing=addressing)
    server, client = (host.socket(site.floating[0], socket.SOCK_DGRAM) for host in (active, site.client))
    server.bind((site.floating[0], 1194))
    client.sendto(b"hello", (site.floating[0], 1194))
    (_, peer), held = server.recvfrom(99), hold_drain(site, active)
    time.sleep(3)
    assert is_heard()
    move(site, active)
    require(5, lambda: not is_heard(), "the previous node is silent")
    assert active.name in active.shell("buoy drain")
    del held
