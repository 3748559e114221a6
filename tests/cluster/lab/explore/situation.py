"""What can be drawn, and how a situation is made simpler. Nothing here does I/O."""
import itertools
import random
from collections.abc import Iterator
from dataclasses import dataclass, fields, replace
from typing import Any

from ..faults import Step, parse

PLACES = ("segment", "routed", "nodes", "masqueraded")
# A value that stands here twice is drawn twice as often.
CHOICES: dict[str, tuple[object, ...]] = dict(
    network=("one", "one", "one", "two", "two", "bare", "bgp", "bgp2"), addressing=("ipv4", "ipv4", "ipv6", "dhcp"),
    long_arp=(False, True), nat=(False, False, True), clients=(*PLACES, "routed"), servers=(*PLACES, "segment"),
    nodes=(2, 2, 2, 2, 2, 3, 3, 3, 5), witness=(False, False, True), ips=(*[1] * 14, 3, 3, 3, 3, 12, 40),
    files=("init", "example", "migrate"), released=(False, False, False, True),
    protocol=("tcp", "http", "tls", "h2", "h3", "udp"),
    peers=("echo", "slow", "pausing", "idle"), automation=(False, False, True),
    extension=("none", "none", "none", "lua", "spoe", "fastcgi"), backends=("one", "one", "several", "one-down"))
# A node is alive but impaired, for long enough that an outage counts as lasting.
HALF_FAILURES = ("port_dead", "gateway_lost", "route_lost", "server_link_lost", "peers_lost", "announcements_missed",
                 "boot_behind_blocked_port", "switch_restarts", "dies_with_router", "disk_read_only", "disk_hangs",
                 "daemon_without_descriptors", "balancer_without_descriptors", "port_closed")
# No client notices these by themselves.
STANDING = ("bad_edit", "old_file", "staged_file", "minor_port_closed", "minor_servers_lost", "forgotten_move",
            "restarted_daemon", "no_inotify")
# What follows a standing defect: the node is gone, is alive and cannot serve, or its servers restart.
BLOWS = ("powercut", "port_dead", "servers_refuse")
UNTIDY = ("pause_machine", "own_address_lost", "each_balancer_hangs", "servers_slow", "servers_filter",
          "servers_refuse")
CROWDS = ("many_rules", "many_interfaces", "many_addresses", "many_routes")
# The nemesis draws the others too.
CONDITIONS = (*HALF_FAILURES * 3, "disk_full", "drop_all", "drop_in", "drop_out", "drop_some", "unplug", "pause_daemon",
              "pause_balancer", "freeze", "bad_edit", *UNTIDY)
EVENTS = ("powercut", "powercut", "powercut", "poweroff", "reboot", "stop", "restart", "standby", "move", "reload",
          "kill_daemon", "kill_balancer", "reload_firewall", "apply", "runtime_command", "cib_change", "refresh",
          "maintenance")
LASTING = 22
# Each half-failure alone, and with a crash of the other node. More faults, a witness or a third node can hide those.
BASIC = tuple(f"{fault} {node} {LASTING}{crash}" for fault in HALF_FAILURES for node, other in (("A", "B"), ("B", "A"))
              for crash in ("", f"; wait 1; powercut {other} {LASTING - 2}"))
Pair = tuple[str, str]


@dataclass(frozen=True)
class Situation:
    """docs/dev/lab.md describes the values."""
    steps: str = ""
    network: str = "one"
    addressing: str = "ipv4"
    long_arp: bool = False
    nat: bool = False
    clients: str = "routed"
    servers: str = "segment"
    nodes: int = 2
    witness: bool = False
    ips: int = 1
    files: str = "init"
    released: bool = False
    protocol: str = "tcp"
    peers: str = "echo"
    automation: bool = False
    extension: str = "none"
    backends: str = "one"
    server_gateway: bool = False  # not drawn: releases lack that option of buoy init

    @property
    def is_routed(self) -> bool:
        return self.network.startswith("bgp")

    def has(self, *faults: str) -> bool:
        return any(step.fault in faults for step in self.faults())

    def needs_server_host(self) -> bool:
        return self.backends != "one" or self.has("old_file", "staged_file", "servers_slow", "servers_filter",
                                                  "servers_refuse")

    def problem(self) -> str:
        """Why it cannot be built; empty if it can."""
        for name, values in CHOICES.items():
            if isinstance(value := getattr(self, name), str) and value not in values:
                return f"{name} is '{value}', expected one of {sorted(map(str, set(values)))}"
        try:
            parse(self.steps, self.nodes)
        except ValueError as error:
            return str(error)
        return next((why for is_wrong, why in [
            (not (2 <= self.nodes <= 5 and 1 <= self.ips <= 40), "expected 2 to 5 nodes and 1 to 40 floating IPs"),
            (self.extension == "fastcgi" and self.protocol in ("tcp", "tls"), "FastCGI needs HTTP"),
            (self.protocol == "udp" and self.extension != "none", "UDP has no extensions"),
            (self.protocol == "udp" and self.servers in ("nodes", "masqueraded"), "those servers have no UDP"),
            (self.needs_server_host() and self.servers in ("nodes", "masqueraded"), "that needs a host for servers"),
            (self.backends == "one" and "minor_" in self.steps, "minor ports and servers need several backends"),
            (self.witness and self.nodes != 2, "a witness is for two nodes"),
            (self.is_routed and self.files == "migrate", "keepalived has no BGP to migrate"),
            (self.network == "bare" and self.files == "init", "buoy init needs a node address on the segment"),
            (self.network == "bare" and self.addressing == "dhcp", "DHCP would give the node an address"),
            (self.nat and self.clients == "segment", "NAT needs a router before the client")] if is_wrong), "")

    def faults(self) -> list[Step]:
        return [step for step in parse(self.steps, self.nodes) if step.fault != "wait"]

    def unusual(self) -> dict[str, object]:
        return {f.name: getattr(self, f.name) for f in fields(self)[1:] if getattr(self, f.name) != f.default}

    def pairs(self) -> set[Pair]:
        choices = {f"{name}={getattr(self, name)}" for name in CHOICES} | {step.fault for step in self.faults()}
        return set(itertools.combinations(sorted(choices), 2)) | {self.plot()}

    def plot(self) -> Pair:
        """Its faults and their nodes, without the site and the times."""
        return "plot", ", ".join(f"{step.fault} {step.node}" for step in self.faults())

    def contains(self, other: "Situation") -> bool:
        """It has all that sets the other one apart."""
        def parts(s: Situation) -> set[object]:
            return {*s.unusual().items(), *((step.fault, step.node == "A") for step in s.faults())}
        return parts(other) <= parts(self)

    def parts(self) -> Iterator[str]:
        """What `without` can remove."""
        yield from map(str, self.faults())
        yield from self.unusual()

    def without(self, *parts: str) -> "Situation":
        steps = [step for step in parse(self.steps, self.nodes) if str(step) not in parts]
        for end in 0, -1:
            while steps and steps[end].fault == "wait":
                del steps[end]
        usual = {part: getattr(Situation, part) for part in parts if part in CHOICES}
        return replace(self, steps="; ".join(map(str, steps)), **usual)

    def __str__(self) -> str:
        more = "".join(f", {name}={value!r}" for name, value in self.unusual().items())
        return f"Situation({self.steps!r}{more})".replace("'", '"')


def _overlapping(dice: random.Random) -> str:
    """Mostly one condition, and up to two events while it lasts."""
    steps = [f"{dice.choice(CONDITIONS)} {dice.choice('AB')} {LASTING}"] if dice.random() < 0.9 else []
    for _ in range(dice.choice((0, 1, 1, 1, 2)) + (not steps)):
        steps += [f"wait {dice.choice((0.2, 1, 2))}"] * bool(steps)
        steps.append(f"{dice.choice(EVENTS)} {dice.choice('AB')} {dice.choice((3, LASTING - 2, LASTING - 2))}")
    return "; ".join(steps)


def _after_a_defect(dice: random.Random) -> str:
    """Mostly the standby has the defect. The checks get time to notice it."""
    node, other = dice.choice([("B", "A")] * 6 + [("A", "B"), ("A", "A")])
    blow = dice.choice(BLOWS if dice.random() < 0.8 else (*CONDITIONS, *EVENTS))
    return f"{dice.choice(STANDING)} {node} {LASTING + 6}; wait 7; {blow} {other} {LASTING - 2}"


def _untidy(dice: random.Random) -> str:
    fault = dice.choice(UNTIDY)
    return f"{fault} A {dice.choice((0.6, 0.6, 2)) if fault == 'pause_machine' else LASTING}"


def _crowded(dice: random.Random) -> str:
    return dice.choice(CROWDS) + dice.choice((" A 15", " A 15", " B 15; wait 2; powercut A 13"))


# The seeds' remainders choose among these, so that a few seeds in a row have each kind. A crowded node has the machine
# to itself, which costs as much time as all the others.
ROUND = (_after_a_defect, _untidy, _after_a_defect, _overlapping, _after_a_defect, lambda dice: dice.choice(BASIC))
KINDS = (*ROUND * 3, _crowded)


def draw(seed: int) -> Situation:
    """Many seeds leave most choices at their defaults: a witness or a third node can hide a fault."""
    dice = random.Random(seed)
    steps, share = KINDS[seed % len(KINDS)](dice), dice.choice((0, 0, 0.3, 1))
    # No site would make a wrong step right.
    parse(steps, 2)
    while True:
        # These three decide what a fault does, so they vary on the usual site too.
        values: dict[str, Any] = dict(network=dice.choice(("one", "two")), protocol=dice.choice(("tcp", "http")),
                                      backends=dice.choice(("one", "one", "one", "several")))
        values |= {name: dice.choice(values) for name, values in CHOICES.items() if dice.random() < share}
        if not (situation := Situation(steps, **values)).problem():
            return situation
