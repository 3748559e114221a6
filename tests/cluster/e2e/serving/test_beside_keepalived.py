"""The table in design/fitness.md: each fault on Buoy and on HAProxy with keepalived, and the outage that we allow."""
import pytest

from lab.explore.verdict import RESULTS, Situation, check, run
from lab.stack import Keepalived

pytestmark = pytest.mark.outside
# A client repeats a lost SYN after a second. The checks here have "inter 1s fall 3", and each takes a second to fail.
CASES = {
    "port": (2, Situation("port_dead A 15", network="two")),
    "gateway": (2, Situation("gateway_lost A 15")),
    "route": (2, Situation("route_lost A 15")),
    "servers": (6 + 2, Situation("server_link_lost A 15")),
    "firewall": (5, Situation("port_closed A 15")),
    "announcements": (2, Situation("announcements_missed A 16; wait 1; powercut A 15", long_arp=True)),
    "disk": (0, Situation("disk_read_only A 16; wait 1; stop B 15")),
    "router": (5, Situation("dies_with_router A 15", clients="segment", network="two", long_arp=True)),
    "blocked-standby": (0, Situation("boot_behind_blocked_port B 15")),
    "last-node-stalls": (0, Situation("poweroff B 18; wait 6; pause_daemon A 8")),
    "last-node-stalls-ipv6": (0, Situation("powercut B 18; wait 6; pause_daemon A 8", addressing="ipv6"))}


@pytest.mark.parametrize("name", CASES)
def test_outage(name, record_property):
    seconds, situation = CASES[name]
    ours, rival = check(situation), run(situation, Keepalived(), RESULTS / f"keepalived-{name}")
    record_property("figures", f"{ours.outage:.1f} s, {ours.ended} ended; "
                               f"keepalived {rival.outage:.1f} s, {rival.ended} ended")
    assert ours.outage <= min(seconds, rival.outage + 1)
