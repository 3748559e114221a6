"""Nothing about the floating IP ends the balancer's connections when nobody gains from that."""
import re
import time

import pytest

from lab.system import require

from .test_neighbours import await_standby, clients, move, start


def with_clients(**choices):
    site, active, standby = start(protection="off", **choices)
    (client := clients(site)).open(["echo", "watch"])
    return site, active, standby, client


def assert_kept(client, may_fail=False):
    require(30, lambda: client.unserved() < 0.5 and client.faultless() > 3, "clients are served")
    seen = client.end()
    assert {c.why for c in seen.connections} == {""}
    assert may_fail or seen.failed == []


def test_own_parameters_change_without_a_restart():
    site, active, _, client = with_clients()
    for setting in ("early_takeover false", "early_takeover true", "guard false", "guard true", "guard_probes 5",
                    "drain_idle 1h", "drain_limit 100s"):
        active.shell(f"crm --wait resource param address set {setting}")
        time.sleep(1.5)
        assert (site.owners(), bool(active.guards())) == ([active], setting != "guard false"), setting
    await_standby(active)
    move(site, active)
    assert re.search(r" 1:\d\d left", require(5, lambda: active.shell("buoy drain"), "a drain"))
    assert_kept(client)


@pytest.mark.parametrize("bar", ["node standby {}", "resource ban address {}"], ids=["standby", "ban"])
def test_lost_carrier_without_a_successor(bar):
    site, active, standby, client = with_clients(network="two")
    active.shell(f"crm --wait {bar.format(standby.name)}")
    with site.front.unplugged(active):
        time.sleep(2)
    assert_kept(client, may_fail=True)


@pytest.mark.parametrize("bar", ["node standby {}", "configure property maintenance-mode=true"],
                         ids=["standby", "maintenance"])
def test_daemon_stalls_without_a_successor(bar):
    site, active, standby, client = with_clients()
    active.shell(f"crm --wait {bar.format(standby.name)}")
    time.sleep(1)
    site.signal(active, site.stack.daemon, "STOP")
    time.sleep(6)
    site.signal(active, site.stack.daemon, "CONT")
    time.sleep(3)
    assert_kept(client)


def test_daemon_starts_alone_in_maintenance_mode():
    _, active, standby, client = with_clients()
    active.shell("crm --wait configure property serve-alone=false maintenance-mode=true")
    standby.shell("systemctl stop buoy")
    active.shell("systemctl stop buoy; systemctl start buoy")
    time.sleep(10)
    assert_kept(client)


@pytest.mark.parametrize("choices", [{"witness": True}, {"nodes": 3}], ids=["witness", "majority"])
def test_lost_quorum_only_silences_the_node(choices):
    site, active, _, client = with_clients(**choices)
    with site.front.dropping("ip protocol udp"):
        require(30, lambda: not re.search(r"Started", active.shell("crm status")), "the resources are stopped")
        assert site.owners() == []
        require(2, lambda: f" {site.floating[0]}/" not in active.run("ip", "address"), "the address is not listed")
        assert "still answers" not in active.attempt("buoy drain; buoy status")[1]
    time.sleep(15)
    assert_kept(client, may_fail=True)
    assert [node for node in site.nodes if f" {site.floating[0]}/" in node.run("ip", "address")] == site.owners()


def test_node_that_stalls_again_does_not_get_the_address_back():
    site, active, standby, client = with_clients()
    # The stall must last a second, and a busy machine may add more than the default leaves.
    active.shell("crm --wait resource param address set reset_delay 2900ms")
    for owner in active, standby:
        active.freeze(True)
        require(5, lambda: site.owners() == [standby], "the standby takes over", 0.02)
        time.sleep(0.6)
        active.freeze(False)
        time.sleep(4)
        assert site.owners() == [owner]
    assert re.search(rf"IPaddr2\):\s+Started {standby.name}", standby.shell("crm status"))
    assert "has stalled" in standby.attempt("buoy status")[1]
    assert_kept(client, may_fail=True)


def test_standby_whose_link_flaps_does_not_keep_the_address():
    site, active, standby, _ = with_clients()
    for _ in range(3):
        with site.front.blocked(standby):
            time.sleep(2)
        time.sleep(5)
    assert site.owners() == [active]


def test_interface_that_was_set_down_stays_down():
    site, active, standby, client = with_clients(files="example", network="two")
    active.ip("link set eth0 down")
    require(10, lambda: site.owners() == [standby], "the other node takes over")
    time.sleep(6)
    assert not active.run("ip", "link", "show", "eth0", "up")
    assert not {c.why for c in client.end().connections} & {"", "hangs"}
    active.ip("link set eth0 up", *(f"route add {route}" for route in site.default_routes()))
    await_standby(standby)
