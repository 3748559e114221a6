"""The pod's key, readiness, metrics and capabilities. The API servers are stand-ins."""
import socket
import time

import pytest

from lab.kubernetes.clients import Clients, metrics
from lab.kubernetes.standin import SECRET, Site
from lab.protection.filters import attached
from lab.system import require

NEW_SECRET = "another secret on every node" * 2


def keys(site):
    return {node.file("/var/lib/buoy/authkey").read_bytes() for node in site.nodes}


def is_ready(node):
    return node.attempt("buoy kubernetes ready")[0] == 0


def restart(site, node):
    site.stop(node)
    node.write(SECRET, NEW_SECRET)
    site.start(node)
    require(30, lambda: is_ready(node), f"{node.name} is ready")
    time.sleep(3)


@pytest.mark.parametrize("last", ["restarts", "is-new", "missed-the-change"])
def test_key_rotation(last):
    site = Site()
    old, clients = keys(site), Clients(site.endpoint, {site.outside: ""})
    *others, node = site.nodes
    for other in others:
        restart(site, other)
    site.stop(node)
    time.sleep(3)
    assert keys(site) == old
    node.write(SECRET, NEW_SECRET)
    if last != "restarts":
        node.shell("mv /var/lib/buoy before")
    site.start(node)
    site.await_ready()
    require(10, lambda: len(keys(site)) == 1 and keys(site) != old, "all have stored the new key")
    # The ring accepts the old key for two more tokens.
    time.sleep(10)
    if last == "missed-the-change":
        site.stop(node)
        node.shell("rm -r /var/lib/buoy; mv before /var/lib/buoy")
        site.start(node)
    elif last == "restarts":
        assert not [node.name for node in site.nodes if "drop.authentication" in node.log.read_text()]
    site.await_ready()
    assert len(keys(site)) == 1
    outcome = clients.finish()
    assert (outcome.failed, outcome.ended, outcome.hanging) == ([], [], [])
    node.shell("buoy status")


def test_readiness():
    site = Site()
    active, other, outsider = sorted(site.nodes, key=lambda node: node is not site.active())
    assert all(map(is_ready, site.nodes))
    site.stop(outsider)
    assert not is_ready(outsider)
    outsider.shell("rm -r /var/lib/buoy")
    outsider.write(SECRET, NEW_SECRET)
    site.start(outsider)
    require(30, lambda: "IPaddr2" in outsider.attempt("crm status")[1], "it has a cluster of its own")
    time.sleep(8)
    assert "is not in a cluster with" in outsider.attempt("buoy kubernetes ready")[1]
    assert [is_ready(node) for node in (active, other, outsider)] == [True, True, False]
    site.stop(outsider)
    site.stop(other)
    time.sleep(5)
    assert is_ready(active)


def test_metrics_port_is_taken():
    site = Site(options="--metrics [::]:9664")
    node = site.active()
    site.stop(node)
    with node.entered():
        rival = socket.create_server(("", 9664))
    with rival:
        site.start(node)
        site.await_ready()
        require(10, lambda: "9664: Address already in use" in node.log.read_text(), "the log names the port")
        assert is_ready(node)
    require(40, lambda: "\nbuoy_up 1\n" in metrics(site.outside, site.address_of(node)), "metrics are served", 1)
    pid, = (pid for pid, command in node.processes().items() if "kubernetes metrics" in command)
    assert "CapPrm:\t0000000000000000" in node.shell(f"cat /proc/{pid}/status")


def test_programs_of_a_killed_pod_are_replaced():
    """That needs SYS_ADMIN. Without it each kill would leave two more in the path of all packets."""
    site = Site()
    clients, node = site.clients(), site.active()
    old = set(require(10, lambda: attached(node), "programs are attached"))
    site.stop(node, "KILL")
    site.start(node)
    site.await_ready()
    require(20, lambda: old.isdisjoint(attached(node)), "the old programs are gone", 1)
    assert not clients.finish().hanging


def test_another_program_can_serve_the_address_of_a_killed_pod():
    site = Site()
    *others, active = sorted(site.nodes, key=lambda node: node is site.active())
    site.stop(active, "KILL")
    for node in others:
        node.cut_power()
    require(20, lambda: f" {site.address}/" not in active.run("ip", "address"), "the address expires")
    active.ip(f"address add {site.address}/32 dev eth0")
    site.outside.ip("neigh flush all")
    require(10, lambda: site.endpoint.server(site.outside) == active.name, "its API server responds there")
