"""What the verdicts do not see: trouble that comes and goes, single clients, and what the operator is told."""
import random
import re
import select
import socket
import time

import pytest

from lab import verdicts
from lab.explore.half_failures import port_closed
from lab.explore.site import BACK, FLOATING, FRONT, ROUTER, SERVER_PORTS
from lab.explore.verdict import Run, Situation
from lab.stack import RUNTIME_API, Stack
from lab.system import now, require, until
from lab.traffic import PORTS, Client


def start(**choices):
    run = Run(Situation(**choices), Stack())
    return run, run.site, run.active, run.site.next_to(run.active)


def loss(node, percent):
    return [f"{side} {node.name} numgen random mod 100 lt {percent}" for side in ("iifname", "oifname")]


@pytest.mark.limit(900)
@pytest.mark.parametrize("trouble", ["servers", "gateway", "loss", "servers gateway loss"])
def test_no_needless_move(trouble, pytestconfig):
    _, site, active, standby = start()
    dice, end = random.Random(trouble), now() + (600 if pytestconfig.option.full else 40)
    rules = {"servers": f"tcp dport {SERVER_PORTS['tcp']}", "gateway": "iifname router"}
    log = standby.spawn("sh", "-c", f"exec ip monitor address >{standby.file('/run/addresses')}")
    with site.front.dropping(*["numgen random mod 100 lt 5"] * ("loss" in trouble)):
        while now() < end:
            with site.front.dropping(*(rule for name, rule in rules.items() if name in trouble and dice.random() < .6)):
                time.sleep(dice.choice((0.5, 1, 2, 4, 8, 15)))
            assert site.floating[0] not in standby.file("/run/addresses").read_text()
    assert site.owners() == [active]
    active.shell("crm node standby")
    require(30, lambda: site.floating[0] in standby.file("/run/addresses").read_text(), "a move is seen")
    log.kill()


def test_policy_routing_is_no_lack():
    _, site, active, _ = start()
    active.ip(f"route add {site.default_routes()[0]} table 100", f"rule add from {site.floating[0]} lookup 100",
              "route del default")
    assert not until(5, lambda: "Not Ready" in active.shell("crm status"), 1)
    assert site.owners() == [active]


def test_gateway_that_ignores_probes_is_no_lack():
    _, site, active, _ = start()
    with site.front.dropping(f"iifname {active.name} arp saddr ip 0.0.0.0"):
        assert not until(5, lambda: "Not Ready" in active.shell("crm status"), 1)


def test_default_route_elsewhere_is_a_lack_with_strict_rp_filter():
    _, site, active, standby = start(network="two")
    active.ip(f"route add default via {site.address(BACK, ROUTER)} metric 1")
    assert not until(3, lambda: "Not Ready" in active.shell("crm status"), 1)
    active.sysctl("ipv4/conf/all/rp_filter=1")
    require(10, lambda: site.owners() == [standby], "the floating IP moves")


def test_heavy_loss_moves_the_floating_ip():
    _, site, active, standby = start(network="two")
    with site.front.dropping(*loss(active, 25)):
        require(90, lambda: site.owners() == [standby], "the floating IP moves")


@pytest.mark.parametrize("action", ["drop", "reject"])
def test_firewall_of_the_standby_is_named(action):
    _, _, active, standby = start()
    standby.rules("input", f"tcp dport {PORTS['tcp']} {action}")
    require(10, lambda: f"{standby.name} cannot serve address: other nodes cannot connect to port {PORTS['tcp']}"
            in active.shell("crm status"), "the status names the port")
    standby.run("nft", "delete", "table", "inet", "test")
    require(10, lambda: "Not Ready" not in active.shell("crm status"), "the status is clean again")


def test_port_checks_reach_no_balancer_and_blame_no_sound_node():
    _, site, active, standby = start()
    assert re.search(r"^service,FRONTEND,,,0,0,", standby.shell(f"echo show stat | socat - {RUNTIME_API}"), re.M)
    standby.rules("output", f"tcp dport {PORTS['tcp']} drop")
    assert not until(8, lambda: "Not Ready" in active.shell("crm status"), 1)
    for _ in zip(port_closed(site, active), port_closed(site, standby)):
        assert not until(8, lambda: "Not Ready" in active.shell("crm status"), 1)
    assert site.owners() == [active]


@pytest.mark.parametrize("service", ["balancer", "other"])
@pytest.mark.parametrize("addressing", ["ipv4", "ipv6"])
def test_newest_clients_get_their_reset(addressing, service):
    """They are too young for the list that the nodes exchange twice a second."""
    _, site, active, _ = start(addressing=addressing, protocol="http")
    other = active.socket(site.floating[0])
    other.listen(500)
    port = PORTS["http"] if service == "balancer" else other.getsockname()[1]
    waiting = [site.client.socket(site.floating[0]) for _ in range(300)]
    for client in waiting:
        client.connect((site.floating[0], port))
    # The daemon has had a turn when it has responded.
    active.shell("crm_node -l")
    active.cut_power()
    require(10, lambda: len(select.select(waiting, [], [], 0)[0]) == len(waiting), "each client is told")
    assert all(client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) for client in waiting)


@pytest.mark.parametrize("protection", ["auto", "off"])
def test_recent_idle_clients_continue_or_get_their_reset(protection):
    """They arrive over 4 s, so some are in the nodes' list, some only announced, and some protected."""
    def connect():
        time.sleep(0.05)
        client = site.client.socket(site.floating[0])
        client.settimeout(10)
        client.connect((site.floating[0], PORTS["tcp"]))
        client.sendall(b"echo 0\nx")
        client.recv(1)
        return client

    _, site, active, _ = start(protocol="tcp", files="init")
    active.shell(f"crm -w resource param address set protection {protection}")
    clients = [connect() for _ in range(80)]
    active.shell("crm_node -l")
    active.cut_power()
    until(6, lambda: len(select.select(clients, [], [], 0)[0]) == len(clients))
    silent = [client for client in clients if not client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)]
    print(f"{len(clients) - len(silent)} got a reset, and {len(silent)} must continue")
    assert bool(silent) == (protection == "auto")
    for client in silent:
        client.sendall(b"x")
        assert client.recv(1) == b"x"


def test_servers_on_a_second_interface_that_respond_through_the_router_are_protected():
    _, site, _, _ = start(network="two")
    survives_a_crash(site)


def survives_a_crash(site):
    [owner], client = site.owners(), Client(site.client, [f"tcp@{site.floating[0]}"], 0.1)
    client.open(["echo"])
    require(10, lambda: re.search(r"\):\s+[1-9]\d* of", owner.shell("crm status")), "a connection is protected")
    assert "not protected" not in owner.shell("buoy check")
    owner.cut_power()
    time.sleep(6)
    assert {c.why for c in client.end().connections} == {""}


def test_remedy_of_buoy_check_protects_servers_on_a_second_interface():
    _, site, active, _ = start(network="two")
    site.servers.ip(f"route add unreachable {site.own(FRONT, 0)}")
    active.shell("crm --wait node standby; crm --wait node online")
    require(10, lambda: "no floating IP" in active.shell("buoy check"), "the balancer has tried its servers")
    advice = active.shell("buoy check").replace("ADDRESS", site.address(BACK, FLOATING))
    commands = re.findall(r"'(crm configure [^']*servers-eth1[^']*)'", advice)
    active.shell(" && ".join([*commands, "crm_resource --wait"]))
    site.servers.ip(re.search(r"ip (route add .*)", advice)[1])
    require(40, lambda: "not protected" not in active.shell("buoy check"), "the servers respond to the floating IP")
    survives_a_crash(site)


def test_buoy_check_reports_what_the_balancer_has_found():
    def reported(node):
        return "does not respond to the floating IP" in node.attempt("buoy check")[1]

    _, site, active, standby = start()
    assert not any(map(reported, site.nodes))
    site.servers.rules("input", f"ip saddr {site.floating[0]} drop")
    active.shell("crm --wait node standby; crm --wait node online")
    require(20, lambda: reported(active) and reported(standby), "both nodes name the silent server")
    site.servers.run("nft", "flush ruleset")
    require(60, lambda: not any(map(reported, site.nodes)), "neither names it any more", 1)


def test_init_protects_servers_on_a_second_interface():
    run, *_ = start(steps="move A 3; wait 6; powercut B 6", network="two", server_gateway=True)
    assert run.play().ended == 0


@pytest.mark.logs(r"exited \(signal 6\)")
def test_crash_of_a_draining_balancer_is_logged():
    _, site, active, _ = start(protocol="http")
    old = active.shell("cat /run/haproxy.pid").strip()
    site.inflict("reload", active, 1)
    require(20, lambda: active.shell("cat /run/haproxy.pid").strip() != old, "a new balancer runs")
    active.shell(f"kill -ABRT {old}")
    require(20, verdicts.logged_bugs, "the crash is in a log")
