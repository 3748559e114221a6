"""Nodes that are alive but impaired. tests/cluster/known-failures.txt says which of these fail."""
import pytest

from lab.explore.verdict import Situation, check

pytestmark = pytest.mark.outside


def test_clean_crash():
    assert check(Situation("powercut A 20")).ended == 0


def test_minority_leaves_the_floating_ip():
    check(Situation("peers_lost B 22", nodes=3))


@pytest.mark.parametrize("fault", ["disk_read_only", "disk_hangs"])
def test_standby_dies_beside_a_bad_disk(fault):
    check(Situation(f"{fault} A 22; wait 1; powercut B 20"))


def test_front_port_is_dead():
    check(Situation("port_dead A 22", network="two"))


def test_standby_loses_its_servers():
    check(Situation("server_link_lost B 22"))


def test_changes_on_both_sides_of_a_partition():
    check(Situation("peers_lost B 22", automation=True))


def test_active_balancer_has_no_descriptors():
    check(Situation("balancer_without_descriptors A 22"))


@pytest.mark.parametrize("fault", ["gateway_lost", "route_lost"])
def test_standby_cannot_serve(fault):
    check(Situation(f"{fault} B 22"))


@pytest.mark.parametrize("fault", ["gateway_lost A 22", "announcements_missed A 22; wait 2; poweroff A 20"],
                         ids=["gateway", "announcements"])
def test_ipv6(fault):
    check(Situation(fault, addressing="ipv6", long_arp=True))


def test_front_port_without_a_node_address_is_dead():
    check(Situation("port_dead A 22", network="bare", files="migrate"))


@pytest.mark.parametrize("network", ["two", "bare"])
def test_one_cable_has_the_ring_and_the_servers(network):
    check(Situation("server_link_lost A 22", network=network, files="example"))


def test_daemon_with_forty_floating_ips_is_killed():
    check(Situation("kill_daemon A 20; wait 2; cib_change A 20", addressing="ipv6", ips=40, files="example"))


def test_split_brain_ends_with_the_death_of_the_later_owner():
    check(Situation("peers_lost A 22; wait 1; powercut B 20"))


def test_successor_has_no_gateway():
    check(Situation("gateway_lost B 22; wait 0.2; stop A 20", nodes=3))


def test_daemons_restart_beside_a_read_only_disk():
    assert check(Situation("disk_read_only A 22; wait 1; restart B 1; wait 8; restart A 1")).ended == 0


@pytest.mark.parametrize("network", ["one", "two"])
def test_switch_restarts(network):
    check(Situation("switch_restarts A 22", network=network, long_arp=True))


def test_witness_nat_runtime_changes_and_apply_meet():
    check(Situation("apply B 1; wait 6; powercut A 20", witness=True, nat=True, automation=True))


def test_active_node_stops_while_only_the_witness_is_reached():
    check(Situation("peers_lost A 22; wait 2; stop A 3", network="two", long_arp=True, servers="nodes", witness=True))


def test_active_node_reboots_beside_a_frozen_standby_and_a_witness():
    check(Situation("freeze B 22; wait 0.2; poweroff A 3", witness=True))


def test_both_nodes_die_with_the_router_beside_a_witness():
    check(Situation("dies_with_router B 22; wait 0.2; powercut A 20", network="two", long_arp=True, witness=True))


def test_changes_on_a_node_without_quorum():
    check(Situation("drop_all B 22", nodes=3, files="example", automation=True))


def test_runtime_command_just_before_its_balancer_dies():
    check(Situation("freeze A 22; wait 1; kill_balancer B 3", network="bgp", nodes=3, ips=40, peers="idle",
                    automation=True))


def test_first_uplink_is_dead_for_clients_on_its_segment():
    check(Situation("port_dead A 22", network="bgp2", addressing="ipv6", clients="segment"))


def test_standby_without_routes_on_two_uplinks():
    check(Situation("route_lost B 22", network="bgp2", addressing="ipv6"))


def test_runtime_commands_on_a_node_that_shuts_down():
    check(Situation("disk_hangs B 22; wait 0.2; maintenance B 20; wait 1; poweroff B 20", nodes=3, files="migrate",
                    automation=True))


def test_switch_restarts_with_a_witness():
    check(Situation("switch_restarts B 22", addressing="ipv6", long_arp=True, servers="masqueraded", witness=True,
                    ips=3, files="example", protocol="http", peers="slow", automation=True))
