"""What the nodes' statuses claim, and which claims are wrong. Nothing here does I/O."""
import json
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

STATES = ("OK", "WARNING", "CRITICAL", "UNKNOWN")
Findings = dict[str, str]


@dataclass(frozen=True)
class Status:
    """One node's `buoy status`, as exit code, text and JSON. A claim counts in whichever form it is made."""
    node: str
    code: int
    text: str
    json_text: str

    def __str__(self) -> str:
        return f"{self.node} says '{self.first_line}'"

    @property
    def first_line(self) -> str:
        return self.text.partition("\n")[0]

    @property
    def fields(self) -> dict[str, Any]:
        try:
            return dict(json.loads(self.json_text))
        except ValueError:
            return {}

    @property
    def states(self) -> set[str]:
        return {dict(enumerate(STATES)).get(self.code, f"exit code {self.code}"), self.first_line.partition(":")[0],
                str(self.fields.get("state")).upper()}

    @property
    def says_ok(self) -> bool:
        return "OK" in self.states

    @property
    def says_served(self) -> bool:
        return self._claims("clients are served", "served")

    @property
    def promises_failover(self) -> bool:
        return self._claims("a failover would work", "failover_ready")

    def _claims(self, words: str, field: str) -> bool:
        return bool(re.search(f"(?<!whether ){words}", self.first_line) or self.fields.get(field))

    @property
    def to_dos(self) -> list[str]:
        """From the JSON, because the text has only the first few."""
        return [problem["advice"] for problem in self.fields.get("problems", ()) if problem.get("advice")]

    @property
    def active(self) -> list[str]:
        return [node for ip in self.fields.get("floating_ips", ()) for node in ip["nodes"]]


def inconsistent(statuses: Sequence[Status]) -> Findings:
    """This also catches a status that crashes or hangs, which would otherwise pass for one that claims nothing."""
    return {"inconsistent": f"exit code, text and JSON on {status.node} have {sorted(status.states)}"
            for status in statuses if len(status.states) > 1}


def messages(states: Collection[str], told: str, got: Sequence[str], has_incident: bool) -> Findings:
    """`told` is the state of the last message before these. Nodes that disagree may each send their own view."""
    last = got[-1] if got else told
    if states and last not in states:
        return {"no-message": f"the status is {'/'.join(sorted(states))}, and the recipient knows {last}"}
    is_unchanged = told == "OK" and set(states) == {"OK"} and not has_incident
    if len(got) > (0 if is_unchanged else max(1, len(states))):
        return {"messages": f"the recipient knew {told}, and got {', '.join(got)}"}
    return {}


def green(statuses: Sequence[Status], failing: Collection[str]) -> Findings:
    """`failing` are the URLs whose clients all fail."""
    return {"green": f"all clients of {', '.join(failing)} fail, and {status}, served={status.fields.get('served')}"
            for status in statuses if failing and (status.says_ok or status.says_served)}


def late(statuses: Sequence[Status], overdue: Collection[str]) -> Findings:
    """`overdue` are the URLs with a probe whose clients have all failed for 30 s."""
    return {"late": what for what in green(statuses, overdue).values()}


def left_failing(apply: str | None) -> Findings:
    return {"left-failing": f"clients still fail after '{apply}', although they have a probe"} if apply else {}


def silent(command: str | None, failing: Collection[str]) -> Findings:
    return {"silent": f"'{command}' gave no warning, and clients fail"} if command and failing else {}


def unwarned(statuses: Sequence[Status]) -> Findings:
    """For a fault that has done no harm yet. An operator may ask any node."""
    return {"unwarned": str(status) for status in statuses if status.says_ok}


def no_alert(statuses: Sequence[Status], alerts: Collection[str]) -> Findings:
    return {"no-alert": str(status) for status in statuses if not status.says_ok and not alerts}


def no_metrics(statuses: Sequence[Status], scrapes: Mapping[str, str]) -> Findings:
    """Without this rule, a broken exporter would pass for a cluster in which no alert fires."""
    return {"no-metrics": f"{status}, and its metrics are '{scrapes[status.node][:200]}'" for status in statuses
            if "UNKNOWN" not in status.states and "buoy_up 1" not in scrapes[status.node].splitlines()}


def false_alarm(statuses: Sequence[Status], alerts: Collection[str] = ()) -> Findings:
    """For a healthy cluster."""
    wrong = [str(status) for status in statuses if status.states != {"OK"}] + [f"{alert} fires" for alert in alerts]
    return {"false-alarm": "; ".join(wrong)} if wrong else {}
