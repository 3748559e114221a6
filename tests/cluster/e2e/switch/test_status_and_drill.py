"""buoy status in faults, and buoy drill where it must refuse, turn back or is interrupted."""
import json
import time

import pytest

from lab import traffic
from lab.network import Host
from lab.stack import HAPROXY_CFG
from lab.system import require

from .pair import Pair

CONFIGURATION = """defaults
  timeout connect 2s
  timeout client 1m
  timeout server 1m
listen api
  bind :6443
  server a 192.0.2.21:6443 check inter 500
frontend web
  mode http
  bind :80
  http-request return status 503 if { env(SICK) -m found }
  http-request return status 200
"""
FENCE_AGENT = """#!/bin/sh
input=$([ $# = 0 ] && cat)
case "$* $input" in
  *metadata*) echo '<resource-agent name="fence_mock"><parameters/><actions>
    <action name="reboot"/><action name="monitor"/></actions></resource-agent>' ;;
  *) test ! -e /run/broken ;;
esac
"""


@pytest.fixture
def pair():
    pair = Pair("buoy")
    pair.servers = Host("servers")
    pair.switch.plug(pair.servers, "eth0", "192.0.2.21/24")
    traffic.serve(pair.servers, "192.0.2.21")
    for node in pair.values():
        node.write(HAPROXY_CFG, CONFIGURATION)
    pair.start()
    assert "is served by n1" in pair["n2"].shell("buoy init --address 192.0.2.20")
    status(pair["n1"], 0, "clients are served by n1, and a failover would work")
    return pair


def status(node, code, text):
    def matches():
        seen[:] = node.attempt("buoy status")
        return seen[0] == code and text in seen[1]

    seen = []
    try:
        require(60, matches, f"status {code} with '{text}'", 0.5)
    finally:
        print(seen[1])


def drill(node, code, text, command="buoy drill --yes"):
    before = node.shell("buoy crm configure show")
    seen, output = node.attempt(command, 120)
    print(output)
    assert seen == code and text in output
    require(30, lambda: node.shell("buoy crm configure show") == before, "the configuration is as before")


def test_status_in_faults(pair):
    first, second = pair.values()
    assert json.loads(second.shell("buoy status --json"))["floating_ips"] == [
        {"resource": "address", "address": "192.0.2.20", "nodes": ["n1"]}]

    second.write(HAPROXY_CFG, CONFIGURATION + "nonsense\n")
    status(first, 1, "n2 could not start haproxy now")
    drill(first, 2, "n2 could not start haproxy now")
    second.write(HAPROXY_CFG, CONFIGURATION)
    status(first, 0, "")

    pid = first.shell(f"haproxy -D -f {HAPROXY_CFG} -p /run/stray; cat /run/stray").strip()
    status(second, 1, f"process {pid} (haproxy) also listens on port 80, 6443")
    second.shell("buoy crm status | grep 'Foreign Listeners' && buoy metrics | grep ^buoy_foreign_listener")
    first.shell(f"kill {pid}")
    status(second, 0, "")

    second.shell("systemctl stop buoy")
    status(first, 1, "On n2: systemctl start buoy")
    status(second, 3, "does not run on this node")
    second.shell("systemctl start buoy")
    status(second, 0, "")
    pair.servers.run("nft", "table ip t { chain c { type filter hook input priority 0; tcp dport 6443 reject; }; }")
    for node in first, second:
        status(node, 2, "ackend api")


def test_status_with_failed_checks(pair):
    first, second = pair.values()
    second.shell("touch /run/sick")
    first.shell("buoy crm -w configure", text="""
        primitive well ocf:buoy:Check params script="/usr/bin/test ! -e /run/sick" op monitor interval=1s
        clone wells well
        location needs-well address rule -inf: well eq 0\n""")
    status(first, 1, "The check well fails on n2")
    second.shell("rm /run/sick")
    first.shell("touch /run/sick")
    status(second, 1, "The check well fails on n1")
    status(second, 1, "the check well fails on n1")


def test_status_with_fence_devices(pair):
    first, second = pair.values()
    for node in first, second:
        node.write("/usr/sbin/fence_mock", FENCE_AGENT, 0o755)
    first.shell("buoy crm -w configure", text="""
        primitive power stonith:fence_mock params pcmk_host_list="n1 n2" op monitor interval=1s
        property stonith-enabled=true\n""")
    status(second, 0, "a failover would work")

    first.shell("buoy crm -w resource param power set pcmk_host_list n1.example.com")
    status(second, 1, "cause: No device can fence n1: power does not list n1")
    first.shell("buoy crm -w resource param power delete pcmk_host_list")
    status(second, 0, "whether power can fence n1")
    first.shell("buoy crm -w resource stop power")
    status(second, 1, "No device can fence n1: power has target-role=Stopped")

    # It then runs on the node that it should fence, which proves nothing for the other.
    second.shell("touch /run/broken")
    first.shell("buoy crm configure location prefers-n2 power 100: n2 && buoy crm -w resource start power")
    status(first, 1, "No device can fence n1: power has failed")
    second.shell("rm /run/broken && buoy crm -w resource cleanup power")
    status(first, 0, "a failover would work")


def test_drill(pair):
    first, second = pair.values()
    drill(first, 2, "not confirmed", "buoy drill")
    for node in first, second:
        drill(node, 0, "n2 has 192.0.2.20")

    began = time.monotonic()
    drill(first, 0, "It stays on n2 for 20 s", "buoy drill --yes --timeout 15 --stay 20")
    assert time.monotonic() - began > 20

    # Its files are the same and its checks pass, so only a drill finds this fault.
    first.shell("buoy crm --wait resource meta haproxy set local-variables SICK")
    second.write("/etc/default/buoy", "SICK=1\n")
    second.shell("systemctl restart buoy")
    status(first, 0, "")
    for node in first, second:
        drill(node, 1, "Not passed: web")
        status(first, 0, "served by n1")


def test_moves_beside_a_listener_of_one_node(pair):
    """The successor waits for that port in vain, and the pair has no stickiness."""
    first, second = pair.values()
    first.write("/root/agent.cfg", "defaults\n timeout client 1m\nfrontend agent\n bind :9100\n")
    first.shell("haproxy -D -f /root/agent.cfg")

    def owners():
        return [name for name, node in pair.items() if "192.0.2.20/" in node.shell("ip address")]

    drill(first, 0, "n2 has 192.0.2.20")
    require(30, lambda: "192.0.2.20" not in second.shell("buoy drain"), "the drill's drain has ended")
    first.shell("buoy move n2")
    assert "clients are served by n2" in second.attempt("buoy status")[1]
    first.shell("buoy move n1")

    # The constraint goes while n2 still waits.
    first.shell("buoy crm --wait resource move address n2 && buoy crm --wait resource clear address")
    require(30, lambda: owners() == ["n2"], "n2 has the floating IP")


@pytest.mark.parametrize("signal, code, text", [("TERM", 1, "it was interrupted"), ("KILL", 137, "")])
def test_drill_interrupted(pair, signal, code, text):
    drill(pair["n2"], code, text, f"""mkfifo said; buoy drill --yes >said &
        while read -r line; do echo "$line"; case $line in "n2 has"*) kill -{signal} $! ;; esac; done <said; wait $!""")
    status(pair["n1"], 0, "served by n1" if signal == "TERM" else "served by")
