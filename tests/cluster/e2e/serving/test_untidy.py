"""Standing defects, untidy faults and crowded nodes: one situation for each cause that is known to do harm."""
import pytest

from lab.explore.verdict import Situation, check

pytestmark = pytest.mark.outside
CASES = {
    "old-file-on-the-standby": Situation("old_file B 28; wait 7; servers_refuse A 20"),
    "typo-on-the-standby": Situation("bad_edit B 28; wait 7; drop_in A 20", network="two"),
    "typo-and-a-power-cut": Situation("bad_edit B 28; wait 7; powercut A 20"),
    "typo-and-a-dead-port": Situation("bad_edit B 28; wait 7; port_dead A 20", network="two"),
    "staged-file": Situation("staged_file B 28; wait 7; servers_refuse A 20"),
    "forgotten-move": Situation("forgotten_move B 28; wait 7; port_dead A 20", network="two"),
    "standby-lacks-minor-servers": Situation(
        "minor_servers_lost B 28; wait 7; port_dead A 20", network="two", backends="several"),
    "minor-port-is-closed": Situation("minor_port_closed A 22", network="two", backends="several"),
    "standby-without-inotify": Situation("no_inotify B 28; wait 7; powercut A 20"),
    "adopted-balancer-hangs": Situation("restarted_daemon A 28; wait 7; pause_balancer A 20"),
    "each-balancer-hangs": Situation("each_balancer_hangs A 22"),
    "servers-filter": Situation("servers_filter A 22"),
    "servers-refuse": Situation("servers_refuse A 20", backends="several"),
    "backend-is-down-by-design": Situation("reload A 1", backends="one-down"),
    "standby-is-cut-off": Situation("port_dead B 20"),
    "last-node-has-a-closed-port": Situation("port_closed A 22; wait 1; powercut B 20", network="two"),
    "router-is-gone": Situation("dies_with_router A 22", protocol="http"),
    "short-pause": Situation("pause_machine A 0.6", protocol="http"),
    "long-pause": Situation("pause_machine A 2", protocol="http"),
    "staged-file-and-lost-servers": Situation("staged_file B 28; wait 7; server_link_lost A 20", network="two"),
    "each-balancer-hangs-with-http": Situation("each_balancer_hangs A 22", protocol="http"),
    "switch-restarts-under-five-nodes": Situation("switch_restarts A 20", nodes=5, protocol="http", peers="slow"),
    "own-address-is-lost": Situation("own_address_lost A 22"),
    "many-routes": Situation("many_routes A 15", protocol="http"),
    "many-interfaces": Situation("many_interfaces A 15"),
    "many-rules": Situation("many_rules A 15"),
}


@pytest.mark.parametrize("name", CASES)
def test_untidy(name):
    check(CASES[name])
