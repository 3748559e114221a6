"""Runs a situation, and judges it without a table of expectations. docs/dev/lab.md has the verdicts."""
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from .. import turns, verdicts
from ..faults import parse
from ..known import Broken
from ..machine import Machine
from ..sandbox import Sandbox, keep_logs
from ..stack import RELEASES, Keepalived, Rival, Stack, release
from ..system import LOGS, REPOSITORY, Failure, each, now, require, until
from ..traffic import Client, Seen
from . import changes, crowded, half_failures, untidy
from .install import install
from .site import Site
from .situation import CROWDS, Situation

__all__ = ["Outcome", "Situation", "check", "crowded", "half_failures", "judge", "untidy"]
# An outage is lasting after so many seconds without a new fault. Token and consensus of five nodes take 11 s.
GRACE = 12
# Shorter gaps between two responses are no outage, and smaller differences from the rival are noise.
GAP, MARGIN = 1, 4
RESULTS = REPOSITORY / "out/explore"


@dataclass
class Outcome:
    outage: float = 0  # seconds in all, at the worst floating IP
    ended: int = 0  # long-lived connections
    findings: dict[str, str] = field(default_factory=dict)


def measure(seen: Seen, began: float) -> Outcome:
    """A stall of the machine excuses time, never a connection or a byte."""
    def outage(served: list[float]) -> float:
        times = [began, *(t for t in served if t > began), seen.end]
        return sum(b - a - sum(max(0, min(b, end) - max(a, start)) for start, end in seen.stalls)
                   for a, b in zip(times, times[1:]) if b - a > GAP)

    reasons = [why for _, why in seen.failed] + [c.why for c in seen.connections]
    return Outcome(max(map(outage, seen.served.values())), sum(c.why not in ("", "hangs") for c in seen.connections),
                   {"wrong-bytes": "a client got wrong bytes"} if "WrongBytes" in reasons else {})


def worse(ours: Outcome, rival: Outcome) -> dict[str, str]:
    is_worse = ours.outage > rival.outage + MARGIN or (ours.ended and not rival.ended)
    return {"worse": f"no service for {ours.outage:.1f} s, and {ours.ended} connections ended; with keepalived "
                     f"{rival.outage:.1f} s and {rival.ended}"} if is_worse else {}


def remarks(status: str) -> set[str]:
    """The lines of `crm status` without what changes in a healthy cluster: times, counts and places."""
    status = re.sub(r"(?ms)^(Protected Connections|Draining Addresses):.*?(\n\n|\Z)", "", status)
    return {re.sub(r"\d+", "", line) for line in status.splitlines() if not re.search(r"(?i)last (upd|ch)|^$", line)}


class Run:
    def __init__(self, situation: Situation, stack: Stack) -> None:
        self.site = site = Site(situation, stack)
        self.steps, self.findings = parse(situation.steps, situation.nodes), site.findings
        self.has_majority, self.moves = situation.nodes > 2 or situation.witness, list[float]()
        self.is_judged, self.over, self.looked = not isinstance(stack, Rival), threading.Event(), 0.0
        self.ended = threading.Event()
        install(site)
        targets = [f"{situation.protocol}@{a}" for a in sorted({site.floating[0], site.floating[-1]})]
        self.clients = [Client(site.client, targets, 0.1)]
        require(40, lambda: self.unserved() < GAP, "clients are served")
        # A standby learns its neighbours, a witness grants its vote, and BGP sessions come up.
        time.sleep(6 if situation.is_routed else 3)
        self.active = require(20, lambda: owners[0] if len(owners := site.owners()) == 1 else None, "one owner")
        spared = set(site.nodes) - {site.node(step.node, self.active) for step in situation.faults()}
        if situation.clients in ("nodes", "masqueraded") and spared:
            node = min(spared, key=lambda n: (n.number - self.active.number) % len(site.nodes))
            self.clients.append(Client(site.pods[node] if situation.clients == "masqueraded" else node, targets, 0.1))
            until(5, lambda: self.unserved() < GAP)
        self.clients[0].open(sorted({"echo", "watch", situation.peers}))
        time.sleep(1)
        self.healthy = set[str]().union(*each(self.status, site.nodes))
        self.began = site.changed = now()

    def unserved(self) -> float:
        return max(client.unserved() for client in self.clients)

    def is_served(self) -> bool:
        return self.unserved() < GAP and min(client.faultless() for client in self.clients) > GRACE / 2

    def watch_owners(self) -> None:
        while self.is_judged and not self.ended.wait(0.2):
            if set(self.site.owners()) - {self.active}:
                self.moves.append(now())

    def needless(self, seen: Seen) -> dict[str, str]:
        s = self.site.situation
        # A server on a node ends with that node, and UDP has no connections.
        may_end = s.servers in ("nodes", "masqueraded") or s.protocol == "udp"
        # The client gives its connection up at a 503, which any balancer sends while it has no server.
        may_end |= s.protocol not in ("tcp", "tls") and s.has("servers_refuse", "servers_slow")
        ends = [c.ended for c in seen.connections if c.why not in ("", "hangs") and not may_end]
        return verdicts.needless(self.moves, ends, verdicts.calm_until(self.steps, self.has_majority))

    def status(self, node: Machine) -> set[str]:
        text = node.attempt("crm status", 3)[1] if self.is_judged else ""
        with (LOGS / "status.log").open("a") as log:
            print(f"--- {node.name} at {time.strftime('%X')}\n{text}", file=log)
        return remarks(text) or {"no response"}

    def look(self) -> None:
        """Once for each state that lasts. Probes come no earlier, because they would teach the nodes neighbours."""
        site, since = self.site, self.site.changed
        if not self.is_judged or now() - since < GRACE or self.looked == since:
            return
        self.looked, unserved, owners = since, self.unserved() > GRACE / 2, site.owners()
        was_served, reports = self.is_served(), verdicts.statuses(site.nodes)
        with (LOGS / "status.log").open("a") as log:
            print(*(f"--- buoy status on {name}\n{text}" for name, (_, text) in reports.items()), sep="\n", file=log)
        is_green = all(status <= self.healthy for status in each(self.status, site.nodes))
        able = [node.name for node, can in zip(site.nodes, each(site.could_serve, site.nodes)) if can]
        unable = [n.name for n in site.nodes if is_green and n.name not in able and n not in site.excused
                  and n not in owners and not any(site.could_serve(n) for _ in range(2))]
        # What ends while it is looked at, or meets the next fault, has not lasted.
        unserved &= self.unserved() > GRACE / 2
        is_clear = unserved or (was_served and self.is_served())
        wrong = verdicts.wrong_status(reports, is_served=not unserved) if is_clear else {}
        for promise, is_broken, what in [
                *((promise, True, what) for promise, what in wrong.items()),
                ("unserved", unserved and able, f"clients are not served, although {' '.join(able)} could"),
                ("green", unserved and is_green, "clients are not served, and no node's status has changed"),
                ("blind", owners and able and unable,
                 f"{' '.join(unable)} could not take over, and no status has changed"),
                ("two-owners", self.has_majority and len(owners) > 1 and owners == site.owners(),
                 f"{' and '.join(node.name for node in owners)} own the floating IP")]:
            if is_broken and site.changed == since:
                self.findings.setdefault(promise, f"after {now() - self.began:.0f} s {what}")

    def automate(self, node: Machine) -> None:
        while self.site.situation.automation and not self.over.wait(4):
            changes.cib_change(self.site, node)
            changes.runtime_command(self.site, node)

    def play(self) -> Outcome:
        site = self.site
        threading.Thread(target=self.watch_owners, daemon=True).start()
        with ThreadPoolExecutor() as pool:
            automation = pool.submit(lambda: each(self.automate, site.nodes))
            try:
                faults = pool.submit(site.play, self.steps, self.active)
                while not until(0.5, faults.done):
                    self.look()
                faults.result()
            finally:
                self.over.set()
        automation.result()
        each(Machine.power_on, site.nodes)
        site.changed = now()
        time.sleep(4)
        until(GRACE - 4, lambda: self.unserved() < GAP / 2 and len(site.owners()) == 1, 0.5)
        self.look()
        # While clients fail, `look` has judged the status, and a wait would add to our outage but not to the rival's.
        if self.is_judged and self.unserved() < GAP:
            for promise, what in verdicts.lasting_wrong_status(site.nodes, lambda: self.unserved() < GAP).items():
                self.findings.setdefault(promise, f"at the end {what}")
        seen = self.clients[0].end()
        self.ended.set()
        if self.is_judged:
            self.findings |= self.needless(seen) | verdicts.logged_bugs()
        if self.is_judged and site.acknowledged:
            until(2 * GRACE, lambda: len(site.owners()) == 1 and not self.lost(), 1)
            self.findings |= self.lost()
        outcome = measure(seen, self.began)
        outcome.findings |= self.findings
        (LOGS / "lab.log").write_text("\n".join(map(str, [
            site.situation, f"A is {self.active.name}", outcome, *self.steps, *site.refused, *seen.connections, ""])))
        return outcome

    def lost(self) -> dict[str, str]:
        return next((changes.lost(self.site, owner, self.steps) for owner in self.site.owners()), {})


def run(situation: Situation, stack: Stack, logs: Path) -> Outcome:
    def work() -> Outcome:
        try:
            return Run(situation, stack).play()
        finally:
            keep_logs(logs)

    if problem := situation.problem():
        raise Failure(problem)
    if situation.released:
        release(RELEASES[-1])
    with turns.kernel(alone=situation.has(*CROWDS)):
        return Sandbox(work, 300).result()


def has_rival(situation: Situation) -> bool:
    """
    keepalived has no BGP and no maintenance mode, and VRRP needs a node address on the segment. Debian 12's HAProxy
    has neither HTTP/3 nor UDP.
    """
    return (situation.network in ("one", "two") and not re.search("maintenance|refresh", situation.steps)
            and situation.protocol not in ("h3", "udp"))


def judge(situation: Situation, logs: Path, with_rival: bool = True) -> Outcome:
    """The rival runs only if clients noticed something that no other verdict explains."""
    ours = run(situation, Stack(), logs / "buoy")
    is_noticed = ours.outage > MARGIN or (ours.ended and "needless" not in ours.findings)
    if with_rival and is_noticed and "unserved" not in ours.findings and has_rival(situation):
        ours.findings |= worse(ours, run(situation, Keepalived(), logs / "keepalived"))
    return ours


def check(situation: Situation) -> Outcome:
    """For a scenario."""
    logs = RESULTS / re.sub(r"\W+", "-", str(situation).removeprefix("Situation")).strip("-")[:200]
    print(f"logs: {logs}")
    if (outcome := judge(situation, logs)).findings:
        raise Broken(outcome.findings)
    return outcome
