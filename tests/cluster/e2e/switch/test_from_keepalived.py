"""Switches from a running keepalived by the manual's steps. Then: a failed check, its return, and a lone start."""
import pytest

from lab.stack import Keepalived, Stack
from lab.system import require

from .pair import Pair

CONF = """
vrrp_script alive {{
    script "/usr/bin/test ! -e /run/sick"
    user root
}}
vrrp_instance web {{
    interface eth0
    virtual_router_id 20
    priority {priority}
    unicast_src_ip 192.0.2.1{own}
    unicast_peer {{
        192.0.2.1{peer}
    }}
    track_script {{
        alive
    }}
    notify /run/told root
    virtual_ipaddress {{
        192.0.2.20/24
    }}
}}
"""


def roles(node):
    return node.file("/run/roles").read_text().split()


def notified(node, expected):
    require(20, lambda: roles(node) == expected.split(), f"the script of {node.name} got {expected}")


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_from_keepalived(end):
    def owner_is(node):
        require(40, lambda: [node] == [n for n in pair.values() if "2.20/" in n.run("ip", "address")],
                f"only {node.name} has the floating IP")

    pair = Pair("buoy")
    pair.power_on()
    first, second = pair.values()
    confs = [CONF.format(own=own, peer=3 - own, priority=200 - 50 * own) for own in (1, 2)]
    for node, conf in zip(pair.values(), confs):
        node.write("/run/told", "#!/bin/sh\necho $3 >>/run/roles\n", 0o755)
        Keepalived().start(node, conf)
    crm = pair.migrate(confs)
    owner_is(first)

    notified(first, "BACKUP MASTER")
    second.shell("systemctl stop keepalived")
    Stack().enable(first)
    require(90, lambda: "Online" in pair.tool("crm_mon", "-1", check=False), "n1 is online")
    pair.tool("crm", "configure", text=crm)
    require(90, lambda: " Promoted: [ node1 ]" in pair.tool("crm_mon", "-1"), "the floating IP is adopted")
    notified(first, "BACKUP MASTER")
    if end == "kill":
        first.shell("rm /run/units/keepalived.wanted; pids=$(cat /run/keepalived.pid /run/vrrp.pid)\n"
                    "kill -STOP $pids; kill -KILL $pids")
    first.shell("systemctl stop keepalived")
    notified(first, f"BACKUP MASTER {'STOP MASTER' * (end == 'stop')}")
    owner_is(first)
    for node in pair.values():
        node.write("/run/roles", "")
    Stack().enable(second)
    notified(second, "BACKUP")

    first.shell("touch /run/sick")
    owner_is(second)
    notified(second, "BACKUP MASTER")
    first.shell("rm /run/sick")
    owner_is(first)
    notified(second, "BACKUP MASTER BACKUP")
    require(20, lambda: roles(first)[-1] == "MASTER", "the script of n1 got MASTER")
    assert "FAULT" in roles(first)

    for node in second, first:
        node.shell("systemctl is-active buoy && systemctl stop buoy")
    assert roles(first)[-2:] == ["MASTER", "STOP"]
    second.shell("systemctl start buoy")
    owner_is(second)
