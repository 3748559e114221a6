"""Judges Buoy's answers by those of the rival and of the last release. Nothing here does I/O."""
from collections import Counter
from dataclasses import dataclass, field

from .clients import Answer
from .plan import Plan
from .run import Record

ASPECTS = ("status", "rule", "map", "server", "certificate", "source", "runs")
# The intended differences. docs/dev/lab.md has the same list.
STATE_FOLLOWS = "runtime state follows the floating IP"
CONNECTION_STAYS = "a connection that outlives a move or a crash keeps its certificate, and in TCP its rule and server"
PROTECTED = "servers see the floating IP if they are Kubernetes API servers, or if the last release made the cluster"
UNPROTECTED = "in a new cluster, other TCP connections end with their node"
SHUTDOWN_REACHES = "shutdown-sessions also reaches a protected connection from before a reload"
ESCAPES_BY_AGE = "shutdown-sessions ends a connection whose counterpart escapes only by being older than a reload"
RELOADS = ("reload", "apply", "reboots")
ENDS_A_NODE = ("crash", "reboot_active", "reboot_passive", "reboots")


@dataclass
class Verdict:
    findings: dict[str, str] = field(default_factory=dict)
    intended: Counter[str] = field(default_factory=Counter)
    steps: int = 0


class Comparison:
    def __init__(self, plan: Plan, ours: Record, rival: Record, release: Record) -> None:
        self.plan, self.ours, self.rival, self.release = plan, ours, rival, release
        self.others = {"the rival": rival, "the last release": release}
        self.verdict = Verdict(dict(ours.problems), steps=min(len(r.answers) for r in (ours, rival, release)))
        for who, other in self.others.items():
            if "stuck" in other.problems:
                self.verdict.findings["lab"] = f"{who} is stuck in {other.problems['stuck']}"
        for step in range(self.verdict.steps):
            for client in ours.answers[step]:
                self._judge_survival(step, client)
                if not client.startswith("held"):
                    self._judge_answer(step, client)

    def _find(self, kind: str, step: int, client: str, what: str) -> None:
        self.verdict.findings.setdefault(kind, f"step {step + 1}, {self.plan.steps[step]}: {client}: {what}")

    def _judge_answer(self, step: int, client: str) -> None:
        ours, rival, release = (record.answers[step][client] for record in (self.ours, self.rival, self.release))
        # What a new client gets is never worse for a kept one.
        fresh = self.rival.answers[step][client if client.startswith("own") else "new " + client.partition(" ")[2]]
        for aspect in ASPECTS:
            got, commanded = ours.get(aspect), self.ours.commanded[step].get(aspect, set())
            is_bound = ours["connection"] == "kept" and (aspect == "certificate" or " tcp " in client)
            if got in (rival.get(aspect), fresh.get(aspect)):
                if got and not is_bound and got not in commanded and release.get(aspect) in commanded:
                    self._find(aspect, step, client, f"{got}, but {release[aspect]} with the last release")
            elif got in commanded:
                self.verdict.intended[STATE_FOLLOWS] += 1
            elif got == "floating" and (self.plan.site == "example" or self.plan.begins_with_release):
                self.verdict.intended[PROTECTED] += 1
            elif is_bound and got == _before(self.ours, step, client).get(aspect):
                self.verdict.intended[CONNECTION_STAYS] += 1
            else:
                self._find(aspect, step, client, f"{got}, but {rival.get(aspect)} with the rival")
                return

    def _judge_survival(self, step: int, client: str) -> None:
        """A request under way, and a TCP connection, must outlive what they outlive elsewhere."""
        is_held, ours = client.startswith("held"), self.ours.answers[step][client]
        if is_held and int(ours["runs"]) > 1:
            self._find("runs", step, client, f"the request ran {ours['runs']} times")
        if not is_held and client != "kept tcp member":
            return
        aspect, survived = ("status", "200") if is_held else ("connection", "kept")
        is_shut_down = self.plan.site == "database" and self.plan.steps[step] == "maintenance socket"
        for who, other in self.others.items() if ours[aspect] != survived else ():
            theirs = other.answers[step][client]
            # A connection to another server, or one that has stayed on another node, has met another event.
            twin = client.replace("held", "new")
            is_alike = all(_before(self.ours, step, twin).get(a) == _before(other, step, twin).get(a)
                           for a in ("server", "node"))
            if theirs[aspect] != survived or not is_alike:
                continue
            was_protected = theirs.get("source") == "floating" != _before(self.ours, step, twin).get("source")
            escaped_by_age = (self._is_older_than_a_reload(other, step, client)
                              and not self._is_older_than_a_reload(self.ours, step, client))
            if was_protected and self.plan.site != "example" and self.plan.steps[step].endswith(ENDS_A_NODE):
                self.verdict.intended[UNPROTECTED] += 1
            elif is_shut_down and _before(self.ours, step, twin).get("source") == "floating":
                self.verdict.intended[SHUTDOWN_REACHES] += 1
            elif is_shut_down and escaped_by_age:
                self.verdict.intended[ESCAPES_BY_AGE] += 1
            else:
                self._find("ended", step, client, f"the connection has ended, but not with {who}")

    def _is_older_than_a_reload(self, record: Record, step: int, client: str) -> bool:
        """Such a connection is in a previous process, which gets no runtime command."""
        for earlier in reversed(range(step)):
            if record.answers[earlier][client]["connection"] == "new":
                return False
            if self.plan.steps[earlier].endswith(RELOADS):
                return True
        return False


def _before(record: Record, step: int, client: str) -> Answer:
    """The client's previous answer."""
    return next((answers[client] for answers in reversed([record.first, *record.answers[:step]]) if client in answers),
                {})
