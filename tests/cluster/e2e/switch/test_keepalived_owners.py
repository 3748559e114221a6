"""
Runs each keepalived.conf under keepalived, and what `buoy migrate` makes of it under Buoy, through the same events.
After each event, each floating IP must have the same owner under both.
"""
import re
import time

import pytest

from lab.stack import HAPROXY_CFG, Keepalived, Stack
from lab.system import now, require

from .keepalived_shapes import SHAPES, text
from .pair import Pair

# keepalived needs 3 s for a rise of 3, and then 3.6 s to take an address.
STEADY = 10
FRONTEND = "defaults\n mode http\nfrontend f\n bind :80\n http-request return status 200\n"


class Site(Pair):
    def __init__(self, stack, shape):
        super().__init__(stack)
        self.shape = shape

    def wire(self, node):
        super().wire(node)
        node.ip("link add eth1 type veth peer name eth2", "link set eth2 up",
                f"address add 2001:db8::1{node.number}/64 dev eth0")
        # Floating IPs get duplicate address detection, as on a real machine.
        node.sysctl("ipv6/conf/eth0/accept_dad=1")

    def boot(self, node):
        # The daemon must not start before its checks can pass.
        node.units.clear()
        node.power_on()
        self.recover(node)
        if self.stack == "buoy":
            Stack().enable(node)
            require(90, lambda: re.search(f"Online:.* {node.name} ", node.attempt("buoy crm_mon -1")[1]),
                    f"{node.name} is online")
        else:
            Keepalived().start(node, text(self.shape, node.number))

    def fail(self, node):
        node.shell("touch /run/sick; ip link set eth1 down")
        if self.shape == "haproxy":
            node.shell(f"echo wrong >{HAPROXY_CFG}; kill -9 $(cat /run/haproxy.pid)")

    def recover(self, node):
        node.shell("rm -f /run/sick; ip link set eth1 up")
        if self.shape == "haproxy":
            node.write(HAPROXY_CFG, FRONTEND)
            if self.stack != "buoy":
                node.shell(f"haproxy -D -p /run/haproxy.pid -f {HAPROXY_CFG}")

    def events(self, crm=""):
        first, second = self.values()
        self.boot(first)
        if crm:
            self.tool("crm", "configure", text=crm)
        require(90, self.owners, f"n1 serves with {self.stack}")
        self.boot(second)
        yield "start"
        self.fail(first)
        yield "failed check"
        self.recover(first)
        yield "good check"
        first.cut_power()
        yield "death"
        self.boot(first)
        yield "return"
        first.cut_power()
        second.cut_power()
        self.boot(second)
        yield "lone boot"

    def owners(self):
        return sorted((address, name) for name, node in self.items() if node.is_on()
                      for address in re.findall(r"(?:192\.0\.2\.|db8::)(2\d)/", node.run("ip", "-br", "address")))


@pytest.mark.parametrize("shape", SHAPES)
def test_keepalived_owners(shape):
    theirs, ours = Site("keepalived", shape), Site("buoy", shape)
    ours["n1"].power_on()
    crm = ours.migrate([text(shape, 1), text(shape, 2)], "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12")
    for event, _ in zip(theirs.events(), ours.events(crm)):
        owners, since, end = None, now(), now() + 60
        while now() < since + STEADY:
            if owners != (owners := (theirs.owners(), ours.owners())) or owners[0] != owners[1]:
                since = now()
                assert since < end, f"after '{event}', keepalived has {owners[0]}, and Buoy has {owners[1]}"
            time.sleep(1)
        print(f"{event}: {'+'.join(name for _, name in owners[0]) or 'nobody'}")
