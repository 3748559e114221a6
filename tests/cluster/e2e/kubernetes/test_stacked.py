"""A program on a node is a client or a server like any other. The API servers are stand-ins."""
import contextlib
import dataclasses
import socket
import ssl
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab import stack
from lab.kubernetes.clients import WATCH, Clients, server_of
from lab.kubernetes.standin import ApiServer, Site
from lab.system import each, require

ADDRESSES = {"subnet": {}, "host": {"length": "/32"}, "ipv6": {"v6": True}}
each_address = pytest.mark.parametrize("kind", ADDRESSES)


def state(node):
    return (node.run("ip", "route", "show", "table", "all") + node.run("nft", "list", "tables")
            + node.run("sysctl", "-ar", "accept_local"))


@each_address
@pytest.mark.parametrize("protection", ["on", "off"])
def test_moves(kind, protection, record_property):
    site = Site(**ADDRESSES[kind])
    site.nodes[0].shell(f"crm -w resource param address set protection {protection}")
    clients, first = site.clients(), site.active()
    for node in [*(node for node in site.nodes if node is not first), first]:
        node.shell(f"crm -w resource move haproxy {node.name}")
        time.sleep(3)
        assert site.active() is node
    record_property("figures", str(outcome := clients.finish()))
    assert (outcome.failed, outcome.ended, outcome.hanging) == ([], [], [])


@each_address
@pytest.mark.parametrize("protection", ["on", "off"])
def test_power_cut(kind, protection, record_property):
    site = Site(**ADDRESSES[kind])
    site.nodes[0].shell(f"crm -w resource param address set protection {protection}")
    clients, lost = site.clients(), site.active()
    lost.cut_power()
    time.sleep(3)
    record_property("figures", str(outcome := clients.finish([lost.name], 1)))
    assert not outcome.hanging
    assert not outcome.needless([lost.name]) if protection == "on" else len(outcome.ended) == outcome.watches


@each_address
def test_container_stops(kind, record_property):
    site = Site(**ADDRESSES[kind])
    clients, node = site.clients(), site.active()
    site.stop(node)
    assert [word for word in (site.address, "buoy", "accept_local = 1") if word in state(node)] == []
    site.start(node)
    stack.Stack().await_members(site.nodes, 30)
    record_property("figures", str(outcome := clients.finish()))
    assert (outcome.failed, outcome.hanging) == ([], [])
    assert {watch.place for watch in outcome.ended} <= {site.pods[node].name}


@each_address
@pytest.mark.parametrize("role", ["active", "draining"])
def test_container_is_killed(kind, role, record_property):
    site = Site(**ADDRESSES[kind])
    clients, node = site.clients(), site.active()
    if role == "draining":
        node.shell("crm -w node standby")
        time.sleep(2)
    site.stop(node, "KILL")
    time.sleep(4)
    record_property("figures", str(outcome := clients.finish()))
    assert not outcome.hanging
    assert {watch.place for watch in outcome.ended} <= {site.pods[node].name}
    for host in node, site.pods[node]:
        assert {site.endpoint.server(host) for _ in range(6)} == {"cp1", "cp2", "cp3"}
    if (kind, role) == ("subnet", "active"):
        require(15, lambda: site.address not in node.run("ip", "address"), "the address has expired")
    site.start(node)
    require(20, lambda: site.address not in node.run("ip", "route", "show", "table", "all"), "the routes are removed")


@each_address
def test_own_address_comes_again(kind):
    site = Site(**ADDRESSES[kind])
    node = site.active()
    own, family = site.address_of(node), "-6" if kind == "ipv6" else "-4"
    node.shell(f"""ip {family} address flush dev eth0 scope global; sleep 0.1
        ip address add {own}/{64 if kind == 'ipv6' else 24} dev eth0; ip route replace default via {site.prefix}1""")
    time.sleep(3)
    assert site.active() is node
    assert own in node.run("ip", family, "-o", "address", "show", "eth0").splitlines()[0]
    for target in site.address, f"{site.prefix}1":
        assert f"src {own} " in node.run("ip", "route", "get", target)


def test_port_behind_nat():
    site = Site()
    for node in site.nodes:
        node.rules("prerouting", f"ip daddr {site.address} tcp dport 6443 dnat ip to {site.address}:6442",
                   kind="nat", priority=-100)
    clients = Clients(site.endpoint, {site.outside: ""})
    time.sleep(3)
    site.active().shell("crm -w node standby")
    time.sleep(3)
    outcome = clients.finish()
    assert (outcome.ended, outcome.hanging) == ([], [])


def test_one_wrong_manifest():
    site = Site()
    clients, node = site.clients(), next(node for node in site.nodes if node is not site.active())
    site.options = site.options.replace(site.address, "192.168.5.20")
    site.stop(node)
    site.start(node)
    require(20, lambda: "until all online nodes agree" in node.log.read_text(), "the pod names the difference")
    time.sleep(3)
    outcome = clients.finish()
    assert (outcome.failed, outcome.ended, outcome.hanging) == ([], [], [])


def test_standby_without_the_interface():
    site = Site()
    *others, node = sorted(site.nodes, key=lambda node: node is not site.active())
    for other in others:
        other.ip("link add eth1 up type bridge")
    node.shell("crm configure primitive other IPaddr2 params ip=10.9.0.1 cidr_netmask=24 nic=eth1 "
               "meta target-role=Stopped")
    require(20, lambda: "cannot run it: parameter nic" in node.log.read_text(), "the node reports it")
    node.ip("link add eth1 up type bridge")
    require(20, lambda: "other check: this node can run it" in node.log.read_text(), "the report ends")


def test_majority_gets_the_address():
    """The active node reaches its clients, but neither the other nodes nor their etcd."""
    site = Site()
    node = site.active()
    others = "{" + ",".join(site.address_of(other) for other in site.nodes if other is not node) + "}"
    with site.switch.dropping(f"iifname {node.name} ip daddr {others}", f"oifname {node.name} ip saddr {others}"):
        require(30, lambda: site.endpoint.server(site.outside) not in ("", node.name), "the majority serves")
        time.sleep(10)
        assert site.endpoint.server(site.outside) not in ("", node.name)


def test_last_node_serves():
    site = Site()
    for _ in range(2):
        site.active().cut_power()
        time.sleep(8)
    assert site.endpoint.server(site.outside) == site.active().name


def test_address_of_kube_vip():
    """Buoy starts beside the previous owner, which then leaves."""
    site = Site()
    each(site.stop, site.nodes)
    (owner := site.nodes[2]).ip(f"address add {site.address}/32 dev eth0")
    site.outside.ip("neighbour flush dev eth0")  # as its announcement does
    for node in site.nodes:
        node.shell("rm -r /var/lib/buoy/*")
    clients = Clients(site.endpoint, {site.outside: ""})
    for node in site.nodes:
        site.start(node)
        time.sleep(4)
    owner.ip(f"address delete {site.address}/32 dev eth0", check=False)
    site.await_ready()
    assert clients.finish(seconds=0).outage < 2


def test_readyz():
    """401 is better than 500. A server that is not ready gets no new connections, and keeps its watches."""
    site = Site()
    clients = site.clients()
    for server, status in zip(site.servers.values(), (401, 403, 500)):
        server.readyz = status
    time.sleep(6)
    outcome = clients.finish()
    assert (outcome.failed, outcome.ended, outcome.hanging) == ([], [], [])
    assert {site.endpoint.server(site.outside) for _ in range(6)} == {"cp1", "cp2"}
    assert "cp3 is stopping" in site.active().log.read_text()


def handshakes(site, seconds):
    """The certificates that six clients get at once."""
    def one(_):
        with site.outside.entered():
            return ssl.get_server_certificate((site.address, 6443), timeout=seconds)
    with ThreadPoolExecutor(6) as pool:
        return set(pool.map(one, range(6)))


def test_classes_of_servers():
    """Servers start, lose anonymous access, and at last none is ready. The best ones get the clients."""
    site = Site()
    clients, active = site.clients(), site.active()
    for statuses, best in [((200, 200, 403), "12"), ((401, 200, 403), "2"), ((401,) * 3, "123"), ((500,) * 3, "123")]:
        for server, status in zip(site.servers.values(), statuses):
            server.readyz = status
        time.sleep(4)
        assert {site.endpoint.server(site.outside) for _ in range(18)} == {f"cp{n}" for n in best}
        assert active.attempt("buoy status")[0] == (1 if 500 in statuses else 0)
    outcome = clients.finish()
    assert (outcome.failed, outcome.ended, outcome.hanging) == ([], [], [])


def test_slow_servers():
    """Their watches are silent for longer than the keepalives wait for a dead machine."""
    site = Site()
    clients, active = site.clients(), site.active()
    for server in site.servers.values():
        server.delay, server.has_events = 3, False
    time.sleep(14)
    assert handshakes(site, 5)
    for server in site.servers.values():
        server.delay, server.has_events = 0, True
    outcome = clients.finish()
    assert (outcome.ended, outcome.hanging, site.active()) == ([], [], active)


def test_silent_watches_move():
    """Keepalives reach the servers on all nodes from the new active node too."""
    site = Site()
    clients = site.clients()
    for server in site.servers.values():
        server.has_events = False
    site.active().shell("crm -w node standby")
    time.sleep(11)
    for server in site.servers.values():
        server.has_events = True
    outcome = clients.finish()
    assert (outcome.ended, outcome.hanging) == ([], [])


def test_server_that_does_not_read():
    site = Site()
    site.servers[site.nodes[2]].reads = False
    assert len(handshakes(site, 14)) == 2


@pytest.mark.parametrize("protection", ["on", "off"])
def test_machine_of_a_server_dies(protection):
    """Linux sends no keepalive while a request is unacknowledged."""
    site = Site()
    site.nodes[0].shell(f"crm -w resource param address set protection {protection}")
    lost = next(node for node in site.nodes if node is not site.active())
    talking, = (connection for connection in [site.endpoint.get(site.outside, WATCH) for _ in site.nodes]
                if server_of(connection) == lost.name)
    clients = site.clients()
    lost.cut_power()
    talking.sendall(b"a further request")
    time.sleep(10)
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while talking.recv(1 << 16):
            pass
    outcome = clients.finish([lost.name], 2)
    assert outcome.ended
    assert (outcome.hanging, outcome.needless([lost.name])) == ([], [])


def test_one_server_loses_etcd():
    site = Site()
    clients = site.clients()
    site.servers[site.nodes[2]].etcd = 500
    require(15, lambda: {site.endpoint.server(site.outside) for _ in range(6)} == {"cp1", "cp2"}, "cp3 is avoided")
    for server in site.servers.values():
        server.etcd = 500
    require(15, lambda: all(f"-etcd/{node.name} is stopping" in site.active().log.read_text() for node in site.nodes),
            "all lack etcd")
    for server in site.servers.values():
        server.etcd = 200
    site.await_ready()
    outcome = clients.finish()
    assert (outcome.ended, outcome.hanging) == ([], [])


def test_last_server_with_etcd_dies():
    """So it looks while etcd replaces its leader, until the checks of the dead one have failed."""
    site = Site()
    leader, *others = sorted(site.nodes, key=lambda node: node is site.active())
    for node in others:
        site.servers[node].etcd = 500
    require(15, lambda: all(f"-etcd/{node.name} is stopping" in others[-1].log.read_text() for node in others),
            "the others lack etcd")
    leader.cut_power()
    with site.outside.entered():
        assert len({ssl.get_server_certificate((site.address, 6443), timeout=1) for _ in range(6)}) == 2


def test_active_node_loses_only_the_servers_network():
    site = Site()
    node = site.active()
    others = "{" + ",".join(site.address_of(other) for other in site.nodes if other is not node) + "}"
    site.servers[node].etcd = 500
    with site.switch.dropping(f"iifname {node.name} ip daddr {others} tcp dport 6443"):
        require(30, lambda: not {site.endpoint.server(site.outside) for _ in range(6)} & {"", node.name},
                "only servers with etcd respond")


def test_join_port():
    """RKE2 is down on the active node."""
    site = Site(options="--join-port 9345")
    for node in set(site.nodes) - {site.active()}:
        ApiServer(node, 9345)

    def certificates():
        with site.outside.entered(), contextlib.suppress(OSError):
            return {ssl.get_server_certificate((site.address, 9345), timeout=2) for _ in range(6)}
    require(15, lambda: len(certificates() or ()) == 2, "both other servers respond")


def test_spoofed_source():
    """accept_local lets no other host pass for the node itself."""
    site = Site()
    node = site.active()
    own = site.address_of(node)
    receiver, forger, honest = (host.socket(own, socket.SOCK_DGRAM) for host in (node, site.outside, site.outside))
    with receiver, forger, honest:
        receiver.bind((own, 9))
        receiver.settimeout(5)
        forger.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
        forger.bind((own, 0))
        forger.sendto(b"forged", (own, 9))
        honest.sendto(b"honest", (own, 9))
        assert receiver.recv(9) == b"honest"


def test_options_change():
    """Nodes in another order, and another floating IP."""
    site = Site()
    site.address = "192.168.4.30"
    site.options = f"--address {site.address} " + " ".join(
        f"--node {node.name}={site.address_of(node)}" for node in reversed(site.nodes))
    site.endpoint = dataclasses.replace(site.endpoint, address=site.address)
    for node in site.nodes:
        site.stop(node)
        site.start(node)
        stack.Stack().await_members(site.nodes, 30)
    site.await_ready()
