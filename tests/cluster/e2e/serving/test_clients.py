"""What Buoy concludes from real clients, and what it must not conclude from other traffic."""
import contextlib
import json
import socket
import struct
import time

import pytest

from lab.explore.site import FRONT, MINOR_PORT, MINOR_SERVER_PORT, OUTSIDE, SERVER_PORTS, STATISTICS_PORT
from lab.explore.untidy import repeating
from lab.explore.verdict import Run, Situation
from lab.faults import FAULTS
from lab.known import Broken
from lab.network import Host
from lab.stack import HAPROXY_CFG, RUNTIME_API, Stack
from lab.system import require, until
from lab.traffic import PORTS

during = contextlib.contextmanager(repeating)


def start(**choices):
    run = Run(Situation(**choices), Stack())
    return run, run.site, run.active, run.site.next_to(run.active)


def says(site, status, text):
    def all_agree():
        seen[:] = [node.attempt("buoy status") for node in site.nodes]
        return all(code == status and text in output for code, output in seen)

    seen = []
    assert until(30, all_agree, 0.5), seen


def visit(host, site, port, request=b"", wait=0.2):
    with host.socket(site.floating[0]) as client, contextlib.suppress(OSError):
        client.settimeout(wait)
        client.connect((site.floating[0], port))
        client.sendall(request)
        client.recv(1)


def from_outside(site):
    return f"ip saddr {site.address(OUTSIDE, 0)}/24"


@pytest.mark.parametrize("addressing, protocol", [("ipv4", "tcp"), ("ipv6", "http")])
def test_clients_that_fail_are_reported_on_each_node_and_move_nothing(addressing, protocol):
    _, site, active, standby = start(addressing=addressing, protocol=protocol)
    says(site, 0, f":{PORTS[protocol]} served")
    active.rules("input", f"{'ip6' if site.ipv6 else 'ip'} daddr {site.floating[0]} tcp flags == syn drop")
    says(site, 2, "are not accepted")
    assert 'step="not-accepted"} 1' in standby.shell("buoy metrics")
    active.run("nft", "delete", "table", "inet", "test")
    says(site, 0, f":{PORTS[protocol]} served")
    active.shell(f"echo disable frontend service | socat - {RUNTIME_API}")
    says(site, 2, "are not accepted")
    assert site.owners() == [active]


@pytest.mark.parametrize("protocol", ["tcp", "http"])
def test_clients_behind_an_mtu_black_hole_are_reported(protocol):
    run, site, active, _ = start(protocol=protocol)
    # The client's FIN waits behind the lost segments, so only a time-out ends such a connection.
    active.shell(f"echo '  timeout client 2s' >>{HAPROXY_CFG}; buoy apply")
    run.clients[0].end()
    with site.front.dropping(f"oifname {active.name} tcp dport {PORTS[protocol]} meta length > 1200"):
        site.client.ip("link set eth0 gso_max_segs 1")
        with during(lambda: visit(site.client, site, PORTS[protocol], b"GET /" + b"x" * 3000, 1.2), 0):
            says(site, 2, "get no response")


def test_scanners_rules_and_one_way_clients_raise_no_alarm():
    run, site, active, _ = start(protocol="http", backends="one-down")
    active.shell(f"printf '  http-request deny if {{ path /private }}\\n  use_backend none if {{ path /x }}\\n"
                 f"backend none\\n  mode http\\n' >>{HAPROXY_CFG}; buoy apply")
    says(site, 1, f":{PORTS['http']} served")
    run.clients[0].end()
    scanner, port = site.attach(Host("scanner"), FRONT, 77), PORTS["http"]
    active.rules("input", f"ip saddr {site.address(FRONT, 77)} drop")

    def half_handshake():
        with site.client.socket(site.floating[0]) as client:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.connect((site.floating[0], port))

    for noise in (lambda: visit(scanner, site, port), half_handshake, lambda: visit(site.client, site, 23),
                  lambda: visit(site.client, site, port, wait=1.1),
                  lambda: visit(site.client, site, port, b"GET /x HTTP/1.0\r\n\r\n"),
                  lambda: visit(site.client, site, port, b"GET /private HTTP/1.0\r\n\r\n"),
                  lambda: visit(site.client, site, MINOR_PORT, b"a line for the log", 1.1)):
        with during(noise, 0.1):
            assert not until(6, lambda: active.attempt("buoy status")[0] > 1, 1), active.attempt("buoy status")
    says(site, 1, "not checked: no new TCP response")
    assert json.loads(active.attempt("buoy status --json")[1])["served"]


def test_move_that_ends_the_service_is_taken_back():
    run, site, active, standby = start(backends="several")
    standby.rules("input", f"{from_outside(site)} tcp dport {PORTS['tcp']} drop")
    with during(lambda: visit(site.client, site, STATISTICS_PORT, b"GET / HTTP/1.0\r\n\r\n"), 0.3):
        says(site, 0, f":{STATISTICS_PORT} served")
        active.rules("input", f"tcp dport {STATISTICS_PORT} drop")
        require(30, lambda: site.owners() == [standby], "the floating IP moves for the closed port")
        require(15, lambda: site.owners() == [active], "it comes back")
        says(site, 2, "failed after the move to this node")
        assert not until(20, lambda: site.owners() != [active], 1)
    assert run.unserved() < 1
    for node in site.nodes:
        node.run("nft", "delete", "table", "inet", "test")
    visit(site.client, site, STATISTICS_PORT)
    says(site, 1, "buoy drill tries it")
    active.shell("buoy drill --yes")
    says(site, 0, "a failover would work")


@pytest.mark.parametrize("then", ["true", "crm resource reload haproxy"], ids=["running", "reloaded"])
def test_backend_that_clients_miss_moves_the_floating_ip(then):
    _, site, active, standby = start(backends="several")
    active.rules("output", f"tcp dport {MINOR_SERVER_PORT} reject with tcp reset")
    active.shell(then)
    says(site, 1, "no server of backend minor")
    assert site.owners() == [active]
    with during(lambda: visit(site.client, site, MINOR_PORT), 0.3):
        require(30, lambda: site.owners() == [standby], "the floating IP moves")
    says(site, 1, "but a failover would change the service")


def test_drill_passes_no_closed_node_and_no_dead_frontend():
    run, site, active, standby = start(backends="several")
    run.clients[0].end()
    standby.shell("buoy drill --yes")
    standby.rules("input", f"iif != lo ip daddr {site.floating[0]} tcp dport {PORTS['tcp']} drop")
    for node in standby, active:
        status, text = node.attempt("buoy drill --yes", 60)
        assert status == 1 and f"service fails on {standby.name}" in text, text
    for node in site.nodes:
        node.rules("output", f"tcp dport {MINOR_SERVER_PORT} reject with tcp reset")
    says(site, 1, "Backend minor has no server up")
    status, text = standby.attempt("buoy drill --yes", 60)
    assert status == 2 and f"--skip {MINOR_PORT}" in text, text


def test_standby_without_an_own_address_says_that_it_lacks_the_servers():
    _, site, _, standby = start(network="bare", files="migrate")
    standby.rules("output", f"tcp dport {SERVER_PORTS['tcp']} reject with tcp reset")
    site.inflict("restart", standby, 0)
    says(site, 1, "but a failover would not work now")


def test_address_conflict_is_reported_and_prevents_no_failover():
    _, site, active, standby = start()
    stranger = Host("stranger")
    site.front.plug(stranger, "eth0", f"{site.floating[0]}/24")
    with stranger.socket(site.floating[0], socket.SOCK_DGRAM) as talk:
        talk.sendto(b"", (site.address(FRONT, 78), 9))
    says(site, 1, f"Another host uses {site.floating[0]}")
    active.cut_power()
    require(20, lambda: "Started " + standby.name in standby.shell("crm status"), "the standby takes over")


def await_end_of_start(site):
    """A node that has started waits for its checks. The end of that wait is a change of the cluster."""
    require(20, lambda: "#fitter" not in site.nodes[0].shell("cibadmin -Q"), "no node waits")


def test_change_during_a_pause_moves_nothing():
    _, site, active, standby = start()
    await_end_of_start(site)
    for _ in FAULTS["pause_machine"](site, active):
        require(5, lambda: site.floating[0] in standby.run("ip", "address"), "the standby takes over", 0.02)
        standby.spawn(*standby.inside("attrd_updater", "-n", "note", "-U", "1"))
        time.sleep(0.5)
    if not until(20, lambda: "took over until it returned" in active.shell("buoy history")):
        assert site.floating[0] in standby.run("ip", "address"), active.shell("buoy history")
        raise Broken({"moved": active.shell("buoy history")})


@pytest.mark.parametrize("addressing, protocol", [("ipv4", "http"), ("ipv6", "h2"), ("ipv4", "h3")])
def test_pause_ends_no_connection(addressing, protocol):
    run, site, active, standby = start(addressing=addressing, protocol=protocol)
    # Longer than the default, so that a busy machine changes nothing.
    active.shell("crm resource param address set reset_delay 5s; crm_resource --wait")
    await_end_of_start(site)
    for _ in FAULTS["pause_machine"](site, active):
        require(5, lambda: site.floating[0] in standby.run("ip", "address"), "the standby takes over")
        time.sleep(0.5)
    require(20, lambda: all("took over until it returned" in n.shell("buoy history") for n in site.nodes),
            "the takeover is in the history")
    require(20, lambda: not any("set held" in rule for rule in standby.guards()), "no reset is held back")
    assert {c.why for c in run.clients[0].end().connections} == {""}
