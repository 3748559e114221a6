#!/usr/bin/env python3
"""Runs each keepalived.conf under keepalived, and what `buoy migrate` makes of it under Buoy, through the same events.

usage: keepalived_owners.py all | NAME...      $BUOY names the program.

After each event, each floating IP must have the same owner under both.
"""
import pathlib
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from keepalived_shapes import SHAPES, text
from pair import BUOY, NODES, SHARED, Pair, isolate, sh, until

# keepalived needs 3 s for a rise of 3, and then 3.6 s to take an address.
STEADY = 10
HAPROXY_CFG = "defaults\n mode http\nfrontend f\n bind :80\n http-request return status 200\n"


class Site:
    def __init__(self, pair, name, is_buoy):
        self.pair, self.name, self.is_buoy = pair, name, is_buoy

    def boot(self, node):
        pair = self.pair
        pair.boot(node)
        pair.run(node, "sh", "-ec", f"""ip link add eth1 type veth peer name eth2; ip link set eth2 up
            ip addr add 2001:db8::1{node[1]}/64 dev eth0 nodad; mount -t tmpfs t /etc/haproxy""")
        self.recover(node)
        if self.is_buoy:
            pair.spawn(node, BUOY, "cluster")
            until("the daemon",
                  lambda: re.search(f"Online:.* {node} ", pair.tool("crm_mon", "-1", node=node, check=False)))
        else:
            pair.spawn(node, "prlimit", "-n1024", "keepalived", "-nlP", "-f", f"{SHARED}/{node}.conf")

    def fail(self, node):
        self.pair.run(node, "sh", "-c", "touch /run/sick; ip link set eth1 down")
        if self.name == "haproxy":
            self.pair.run(node, "sh", "-c", "echo wrong >/etc/haproxy/haproxy.cfg; kill -9 $(cat /run/haproxy.pid)")

    def recover(self, node):
        self.pair.run(node, "sh", "-c", "rm -f /run/sick; ip link set eth1 up")
        if self.name == "haproxy":
            self.pair.run(node, "tee", "/etc/haproxy/haproxy.cfg", text=HAPROXY_CFG)
            if not self.is_buoy:
                self.pair.run(node, "haproxy", "-D", "-p", "/run/haproxy.pid", "-f", "/etc/haproxy/haproxy.cfg")

    def events(self):
        self.boot("n1")
        if self.is_buoy:
            self.pair.tool("crm", "configure", text=pathlib.Path("/etc/corosync/cluster.crm").read_text())
        until("n1 serves", self.owners)
        self.boot("n2")
        yield "start"
        self.fail("n1")
        yield "failed check"
        self.recover("n1")
        yield "good check"
        self.pair.cut_power("n1")
        yield "death"
        self.boot("n1")
        yield "return"
        for node in NODES:
            self.pair.cut_power(node)
        self.boot("n2")
        yield "lone boot"
        self.pair.cut_power("n2")

    def owners(self):
        found = sorted((address, node) for node in self.pair.anchors for address in re.findall(
            r"(?:192\.0\.2\.|db8::)(2\d)/", self.pair.run(node, "ip", "-br", "addr")))
        return "+".join(node for _, node in found)

    def steady_owners(self, expected=None):
        """The owners once they stay. Buoy gets a minute to reach the expected ones, but must then stay too."""
        owners, since, began = None, 0, time.monotonic()
        while time.monotonic() < began + 60:
            if owners != (owners := self.owners()):
                since = time.monotonic()
            elif time.monotonic() > since + STEADY and expected in (None, owners):
                break
            time.sleep(1)
        return owners or "nobody"


def compare(name):
    isolate()
    pair = Pair("buoy")
    for number, node in enumerate(NODES, 1):
        pair.cut_power(node)
        (SHARED / f"{node}.conf").write_text(text(name, number))
    subprocess.run([BUOY, "migrate", SHARED / "n1.conf", SHARED / "n2.conf", "--into", "/etc/corosync",
                    "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12"], check=True)
    sh("head -c 256 /dev/urandom >/etc/corosync/authkey; chmod 400 /etc/corosync/authkey")
    theirs, ours = Site(pair, name, False), Site(pair, name, True)
    expected = {event: theirs.steady_owners() for event in theirs.events()}
    for event in ours.events():
        if (found := ours.steady_owners(expected[event])) != expected[event]:
            print(pair.logs(), file=sys.stderr)
            sys.exit(f"{name}: after '{event}', keepalived has {expected[event]}, and Buoy has {found}")
    print(f"{name}: " + ", ".join(f"{event} {owners}" for event, owners in expected.items()))


def in_own_process(name):
    done = subprocess.run([sys.executable, "-B", __file__, name], capture_output=True, text=True, check=False)
    print(done.stdout + done.stderr * bool(done.returncode), end="", flush=True)
    return done.returncode == 0


if __name__ == "__main__":
    names = list(SHAPES) if sys.argv[1:] == ["all"] else sys.argv[1:]
    if not names or set(names) - set(SHAPES):
        sys.exit(f"{__doc__}\nThe names: {' '.join(SHAPES)}")
    if len(names) == 1:
        compare(names[0])
    else:
        with ThreadPoolExecutor(10) as pool:
            same = list(pool.map(in_own_process, names))
        print(f"{sum(same)} of {len(same)} have the same owners")
        sys.exit(0 if all(same) else 1)
