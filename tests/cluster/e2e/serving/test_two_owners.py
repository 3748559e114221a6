"""A node is cut off while its gateway still answers ARP, so that two owners of the floating IP meet at its return."""
import socket
import threading
import time

import pytest

from lab.daily import ADDRESS, CLIENT, Site
from lab.network import Host
from lab.system import require

STRAY = "10.7.0.99"
ECHO = f"""listen echo
  mode tcp
  bind :7000
  timeout client 5m
  timeout server 5m
  server echo {CLIENT}:7000
"""


def serve_echo(site):
    def repeat(connection):
        with connection:
            while connection.recv(1, socket.MSG_PEEK):
                connection.sendall(connection.recv(99))

    def accept():
        while True:
            threading.Thread(target=repeat, args=(listener.accept()[0],), daemon=True).start()

    listener = site.client.socket(CLIENT)
    listener.bind((CLIENT, 7000))
    listener.listen()
    threading.Thread(target=accept, daemon=True).start()


def echoes(connection):
    try:
        connection.send(b"ping")
        return connection.recv(9) == b"ping"
    except OSError:
        return False


def connect(site, count):
    connections = [site.client.socket(ADDRESS) for _ in range(count)]
    for connection in connections:
        connection.settimeout(5)
        connection.connect((ADDRESS, 7000))
        assert echoes(connection)
    return connections


def stranded(site, node, other, but=""):
    return site.switch.dropping(
        f"iifname {node.name} oifname {other.name}", f"iifname {other.name} oifname {node.name}",
        f"iifname {node.name} ether type != arp", f"oifname {node.name}{but} ether type != arp",
        f"iifname {node.name} arp saddr ip {ADDRESS}")


def serves(node):
    return f"served by {node.name}" in node.attempt("buoy status")[1].splitlines()[0]


@pytest.mark.parametrize("clients", ["quiet", "busy", "new"])
def test_standby_that_returns_leaves_the_address_with_the_clients(clients):
    site = Site(more=ECHO)
    active, standby = site.nodes
    serve_echo(site)
    connections = connect(site, 4)
    time.sleep(2)
    with stranded(site, standby, active):
        require(20, lambda: f" {ADDRESS}/" in standby.shell("ip -o address"), "the standby takes the address")
        for _ in range(8):
            time.sleep(1)
            assert clients != "busy" or all(map(echoes, connections))
        connections += connect(site, 4 if clients == "new" else 0)
    for _ in range(100):
        time.sleep(0.05)
        assert clients != "busy" or all(map(echoes, connections))
    site.await_ok()
    assert serves(active) and all(map(echoes, connections))


def test_stray_packets_are_no_clients():
    site = Site(more=ECHO)
    active, standby = site.nodes
    serve_echo(site)
    connections = connect(site, 4)
    stray = Host("stray")
    site.switch.plug(stray, "eth0", f"{STRAY}/24")
    stray.ip(f"neighbour add {ADDRESS} dev eth0 lladdr {standby.shell('ip -br link show eth0').split()[2]}")
    time.sleep(2)
    with stranded(site, standby, active, but=" iifname != stray"):
        require(20, lambda: f" {ADDRESS}/" in standby.shell("ip -o address"), "the standby takes the address")
        for _ in range(8):
            time.sleep(1)
            with stray.socket(ADDRESS, socket.SOCK_DGRAM) as datagram, stray.socket(ADDRESS) as scan:
                datagram.sendto(b"a", (ADDRESS, 9))
                scan.setblocking(False)
                scan.connect_ex((ADDRESS, 7000))
    time.sleep(5)
    site.await_ok()
    assert serves(active) and all(map(echoes, connections))


def test_active_node_that_returns_leaves_the_address_with_the_clients():
    site = Site(more=ECHO)
    active, standby = site.nodes
    serve_echo(site)
    former = connect(site, 4)
    time.sleep(2)
    with stranded(site, active, standby):
        time.sleep(8)
        connections = connect(site, 4)
        time.sleep(6)
    site.await_ok()
    assert serves(standby) and all(map(echoes, connections))
    for connection in former:
        connection.close()
