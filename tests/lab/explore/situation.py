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
    extension=("none", "none", "none", "lua", "spoe", "fastcgi"))
# A node is alive but impaired, for long enough that an outage counts as lasting.
HALF_FAILURES = ("port_dead", "gateway_lost", "route_lost", "server_link_lost", "peers_lost", "announcements_missed",
                 "boot_behind_blocked_port", "switch_restarts", "dies_with_router", "disk_read_only", "disk_hangs",
                 "daemon_without_descriptors", "balancer_without_descriptors", "port_closed")
# The nemesis draws the others too.
CONDITIONS = (*HALF_FAILURES * 3, "disk_full", "drop_all", "drop_in", "drop_out", "drop_some", "unplug", "pause_daemon",
              "pause_balancer", "freeze", "bad_edit")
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
    """docs/lab.md describes the values."""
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
    server_gateway: bool = False  # not drawn: releases lack that option of buoy init

    @property
    def is_routed(self) -> bool:
        return self.network.startswith("bgp")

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
        return set(itertools.combinations(sorted(choices), 2)) | self.plain()

    def plain(self) -> set[Pair]:
        """Its mark, if it is one of BASIC on the usual site."""
        return {("basic", self.steps)} if self.steps in BASIC and not self.unusual() else set()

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


def draw(seed: int) -> Situation:
    """Mostly one condition, and up to two events while it lasts. Some seeds leave most choices at their defaults."""
    dice = random.Random(seed)
    share = dice.choice((0, 0.3, 1))
    while True:
        steps = [f"{dice.choice(CONDITIONS)} {dice.choice('AB')} {LASTING}"] if dice.random() < 0.9 else []
        for _ in range(dice.choice((0, 1, 1, 1, 2)) + (not steps)):
            steps += [f"wait {dice.choice((0.2, 1, 2))}"] * bool(steps)
            steps.append(f"{dice.choice(EVENTS)} {dice.choice('AB')} {dice.choice((3, LASTING - 2, LASTING - 2))}")
        steps = [dice.choice(BASIC)] if not share or dice.random() < 0.2 else steps
        values: dict[str, Any] = {name: dice.choice(values) for name, values in CHOICES.items()
                                  if dice.random() < share}
        if not (situation := Situation("; ".join(steps), **values)).problem():
            return situation
