"""
Runs seeded files and events on two pairs. Both begin under keepalived, and one is then switched to Buoy. After each
event the floating IP must have the same owner, and each node must have run the same scripts in the same order.
"""
import random
import re
import time
from functools import partial

import pytest

from lab.stack import Keepalived
from lab.system import each, now, require, seeds, until

from . import keepalived_draws as draws
from .pair import Pair

# keepalived needs 2 s for a rise of 2, 3.6 s to take an address, and a preempt_delay of 3 s.
STEADY = 11
ROLE = """#!/bin/sh
echo "$5" >>/var/began
[ "$5" != BACKUP ] || sleep "$1"
echo "$5" >/var/ended
"""
ADDRESSES = ("--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12")


class Site(Pair):
    """It has Buoy installed, and runs keepalived."""

    def __init__(self, label):
        super().__init__("buoy", label=label)
        self.unit, self.links_down = "keepalived", set()
        self.kind = "preference"
        self.power_on()
        for node in self.values():
            node.write("/usr/bin/role", ROLE, 0o755)
        self.forget_scripts()

    def wire(self, node):
        # With a new MAC address, a machine would miss keepalived's unicast for a while.
        self.switch.plug(node, "eth0", f"192.0.2.1{node.number}/24", mac=f"02:00:00:00:00:0{node.number}")
        node.ip("link add eth1 type veth peer name eth2", "link set eth2 up",
                f"link set eth1 {'down' if node.name in self.links_down else 'up'}")
        # The kernel reports a carrier up to a second late, which would be a race for the script for FAULT.
        require(30, lambda: node.run("ip", "link").count("state UP") == (1 if node.name in self.links_down else 3),
                "the links are up")

    def forget_scripts(self):
        for node in self.values():
            node.write("/var/began", "")

    def write_files(self, files):
        for node, file in zip(self.values(), files):
            node.write("/etc/keepalived/keepalived.conf", draws.text(file, node.number))
            self["n1"].write(f"/root/{node.name}.conf", draws.text(file, node.number))

    def convertible(self, files):
        """As a user does with a line that the conversion names: both machines get the same."""
        self.write_files(files)
        status, output = self["n1"].attempt(f"buoy migrate n1.conf n2.conf {' '.join(ADDRESSES)}")
        named = set(re.findall(r"not carried over: (?:\S+:\d+: )?(\w+):", output))
        named = {"track_interface" if name == "eth1" else name for name in named}
        assert status == (2 if named else 0), output
        assert all(files[0][name] != files[1][name] for name in named), output
        return self.convertible([files[0], files[1] | {name: files[0][name] for name in named}]) if named else files

    def start_keepalived(self, files):
        for node, file in zip(self.values(), files):
            Keepalived().start(node, draws.text(file, node.number))
            require(30, self.owners, "keepalived serves")

    def switch_to_buoy(self, files, kills):
        self.migrate([draws.text(file, number) for number, file in enumerate(files, 1)], *ADDRESSES,
                     "--check", f"alive={self.kind}")
        self.switch_from_keepalived(self[self.owners()[0]], kills)
        self.unit = "buoy"

    def restart_passive(self):
        """What the switch is to the passive node."""
        next(node for node in self.values() if node.name not in self.owners()).shell("systemctl restart keepalived")

    def change_files(self, files):
        self.write_files(files)
        if self.unit == "keepalived":
            each(lambda node: node.shell("kill -HUP $(cat /run/keepalived.pid)"), self.values())
            return
        # The exit status also tells whether clients are served, and a failed check may stop the floating IP.
        _, output = self["n1"].attempt(
            f"buoy migrate --apply --force n1.conf n2.conf --into /etc/corosync --check alive={self.kind}", 120)
        assert "The change is applied." in output or "Nothing differs." in output, output

    def power_off(self):
        each(lambda node: node.cut_power(), self.values())
        self.forget_scripts()

    def toggle_link(self, node):
        self.links_down ^= {node.name}
        node.ip(f"link set eth1 {'down' if node.name in self.links_down else 'up'}")

    def play(self, event, node):
        {
            "failed check": lambda: node.write("/var/sick", ""),
            "good check": lambda: node.file("/var/sick").unlink(),
            "link": lambda: self.toggle_link(node),
            "power cut": node.cut_power,
            "boot": node.power_on,
            "stop": lambda: node.shell(f"systemctl stop {self.unit}"),
            "start": lambda: node.shell(f"systemctl start {self.unit}"),
            "pulled cable": lambda: self.switch.ip(f"link set {node.name} down"),
            "plugged cable": lambda: self.switch.ip(f"link set {node.name} up"),
        }[event]()

    def owners(self):
        def has_address(node):
            # Cheaper than a process, which counts when many seeds run at once.
            with open(f"/proc/{node.init()}/net/fib_trie") as addresses:
                return "192.0.2.20\n" in addresses.read()

        return [name for name, node in self.items() if node.init() and has_address(node)]

    def is_sick(self, name):
        return self[name].is_on() and self[name].file("/var/sick").exists()

    def passes_all_checks(self, name, files):
        lacks_link = name in self.links_down and files[self[name].number - 1]["track_interface"]
        return not self.is_sick(name) and not lacks_link

    def scripts(self):
        """By machine: the states whose scripts have begun since the event, and the state whose script ended last."""
        def read(node, path):
            return node.file(path).read_text().split() if node.file(path).exists() else []

        return {name: (read(node, "/var/began"), "".join(read(node, "/var/ended"))) if node.is_on() else ([], "")
                for name, node in self.items()}


def cold_start(theirs, ours):
    """Which node is MASTER first is a race. So keepalived's nodes boot in the order that Buoy's have won it."""
    each(Site.power_off, (theirs, ours))
    each(lambda node: node.power_on(), ours.values())
    for name in until(30, ours.owners):
        theirs[name].power_on()
        until(10, theirs.owners)
    each(lambda node: node.power_on(), theirs.values())


def expected(event, scripts):
    """Of one machine, what Buoy must have run where keepalived has run these. The manual has each reason."""
    began, ended = scripts
    # keepalived.md, "The switch": keepalived's own script for STOP must not have the last word on the active node.
    if event == "switch with an orderly stop" and not began:
        return ["STOP", "MASTER"], ended
    return scripts


def keepers(event, name, ours, files, former_owners):
    """
    The machines that keep the floating IP with Buoy, even if keepalived gives it to the other. failover.md, "Failback":
    a node that fails a check of the kind service takes nothing from a node that passes all its checks. And nopreempt in
    only one file does not keep that node from taking over from a dead service.
    """
    if ours.kind != "service" or not any(map(ours.is_sick, ours)):
        return []
    if files[0]["nopreempt"] != files[1]["nopreempt"] and former_owners and all(map(ours.is_sick, former_owners)):
        return [owner for owner in ours.owners()
                if files[ours[owner].number - 1]["nopreempt"] and ours.passes_all_checks(owner, files)]
    absent = name if event in ("power cut", "stop", "pulled cable") else None
    # After a cold start, whichever node has won the race is the active one.
    active = ours.owners() if event == "cold start" else former_owners
    return [owner for owner in active if owner != absent and ours.passes_all_checks(owner, files)]


def differences(event, theirs, ours, kept=list):
    """Waits until both pairs rest, and longer if they differ. `kept` returns the `keepers`."""
    def compare():
        (their_owners, their_scripts), (our_owners, our_scripts) = seen
        if len(their_owners) == 1 and (keeper := kept()) and keeper != their_owners:
            return [f"the owners are {their_owners} and {our_owners}, but {keeper} passes all its checks"] * (
                our_owners != keeper)
        found = [f"the owners are {their_owners} and {our_owners}"] * (their_owners != our_owners)
        return found + [f"{name} has run {their_scripts[name]} and {our_scripts[name]}" for name in ours
                        if expected(event, their_scripts[name]) != our_scripts[name]]

    seen, since = None, now()
    while seen is None or now() < since + (STEADY * 2 if compare() else STEADY):
        if seen != (seen := [(site.owners(), site.scripts()) for site in (theirs, ours)]):
            since = now()
        time.sleep(0.5)
    print(event, *seen, sep="\n  ")
    for site in theirs, ours:
        site.forget_scripts()
    return [f"after '{event}', with keepalived and Buoy, {difference}" for difference in compare()]


# 17 starts with a check that fails, and 32 is switched with init_fail. In 72 a node returns without its service.
# In 92 the service dies beside a node with nopreempt.
@pytest.mark.parametrize("seed", sorted({*seeds(6), 17, 32, 72, 92}))
def test_keepalived_seeds(seed):
    rng = random.Random(seed)
    sites = theirs, ours = Site("keepalived"), Site("buoy")
    files = ours.convertible(draws.draw_files(rng))
    print(*files, sep="\n")
    # The kind matters only with a weight that can be below the gap between the priorities.
    if files[0]["weight"] == -20:
        ours.kind = "service"
    each(lambda site: site.start_keepalived(files), sites)
    found = differences("the start of keepalived", theirs, ours)
    theirs.restart_passive()
    kills = rng.random() < 0.5
    ours.switch_to_buoy(files, kills)
    found += differences("switch" if kills else "switch with an orderly stop", theirs, ours)
    for event, name in draws.draw_events(rng):
        print(f"{name}: ", end="")
        former_owners = ours.owners()
        if event == "changed file":
            files = ours.convertible(draws.draw_change(rng, files))
            print(*files, sep="\n")
            each(lambda site: site.change_files(files), sites)
        elif event == "cold start":
            cold_start(theirs, ours)
        else:
            each(lambda site: site.play(event, site[name]), sites)
        found += differences(event, theirs, ours, partial(keepers, event, name, ours, files, former_owners))
        if theirs.owners() != ours.owners():
            break
    assert not found, "\n".join(found)
