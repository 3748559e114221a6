"""Applies the same rules to every situation. docs/dev/lab.md lists them."""
import contextlib
import enum
import time
from collections.abc import Callable, Sequence

import pytest

from ..known import Broken
from ..system import now, until
from . import advice, alerts, rules
from .rules import Findings, Status
from .scene import Scene

# Buoy counts clients over 10 s, and looks at the next boot as often.
SETTLING = 12
# A verdict counts when so many looks in a row have seen it.
LOOKS, PAUSE = 3, 1.5
# Only a situation that fails waits this long.
PATIENCE = 30
# With a probe, nothing may say OK after so many seconds of an outage.
DETECTION = 30
# A problem that the status reports gives a message within a minute, and so does its recovery.
MESSAGE_SECONDS = 60
WATCHED_SECONDS, MOST_REPAIRS = 20, 4


class Kind(enum.Enum):
    SLIP = "the status may say whatever is true"
    LOOMING = "the harm is beyond what a failover or a reboot shows, and the status must warn of it"
    HEALTHY = "the status must stay OK"


class Trial:
    """One run of a situation."""

    def __init__(self, scene: Scene, findings: Findings, steps: list[str]) -> None:
        self.scene, self.findings, self.steps = scene, findings, steps
        self._told = "OK"

    def _record(self, findings: Findings) -> None:
        for rule, what in findings.items():
            self.findings.setdefault(rule, what)

    def _step(self, text: str, statuses: Sequence[Status] = ()) -> None:
        self.steps.append(text)
        self.scene.note("\n".join([text, *(f"--- {status.node}\n{status.text}" for status in statuses)]))

    def watch_health(self) -> Sequence[Status]:
        until(PATIENCE, lambda: not rules.false_alarm(self.scene.statuses()), 1)
        end = now() + WATCHED_SECONDS
        while True:
            self.scene.disturb()
            statuses = self.scene.statuses()
            if rules.false_alarm(statuses) or now() > end:
                break
            time.sleep(0.5)
        self._record(rules.false_alarm(statuses, self._alerts(statuses)))
        self._record(rules.green(statuses, self.scene.clients.failing()))
        return statuses

    def settle(self, must_warn: bool = False) -> Sequence[Status]:
        """The statuses that last. One that keeps returning to a wrong claim is wrong."""
        time.sleep(SETTLING)
        end, looks = now() + PATIENCE, list[tuple[object, Findings]]()
        while True:
            overdue = self.scene.probed.intersection(self.scene.clients.failing_since(now() - DETECTION))
            statuses, failing = self.scene.statuses(), self.scene.clients.failing()
            self._record(rules.late(statuses, overdue.intersection(failing)))
            wrong = rules.inconsistent(statuses) | rules.green(statuses, failing)
            if must_warn:
                wrong |= rules.unwarned(statuses)
            verdict = failing, [(s.states, s.says_served, s.promises_failover) for s in statuses]
            looks.append((verdict, wrong))
            if looks[-LOOKS:] == [(verdict, {})] * LOOKS or now() > end:
                break
            time.sleep(PAUSE)
        for _, wrong in looks[-LOOKS:]:
            self._record(wrong)
        fired = self._alerts(statuses)
        # A warning that has just passed needs no alert.
        if rules.no_alert(statuses, fired):
            self._record(rules.no_alert(statuses := self.scene.statuses(), fired))
        return statuses

    def _alerts(self, statuses: Sequence[Status]) -> list[str]:
        fired = alerts.firing(scrapes := self.scene.scrapes())
        self._record(rules.no_metrics(statuses, scrapes))
        states = "/".join(sorted({state for status in statuses for state in status.states}))
        self._step(" ".join([states, *["unserved"] * bool(self.scene.clients.failing()), *fired]), statuses)
        return fired

    def check_messages(self) -> None:
        """Takes the messages since the last call. There must be one if the state has changed, and else none."""
        scene, receiver = self.scene, self.scene.receiver
        if not receiver or not scene.has_recipient:
            return
        time.sleep(MESSAGE_SECONDS - SETTLING)
        states = {state for status in scene.statuses() for state in status.states} - {"UNKNOWN"}
        got = receiver.states()
        has_incident = any(message["incidents"] for message in receiver.messages)
        receiver.messages.clear()
        self._step(f"messages: {' '.join(got) or 'none'}")
        self._record(rules.messages(states, self._told, got, has_incident))
        self._told = got[-1] if got else self._told

    def follow_advice(self, statuses: Sequence[Status]) -> bool:
        """Runs one command after the other. Each must succeed, and must then no longer be advised."""
        def advised() -> dict[advice.Command, str]:
            return advice.commands(scene.statuses(), scene.knowledge)

        scene = self.scene
        commands = advice.commands(statuses, scene.knowledge)
        for _ in range(MOST_REPAIRS):
            command, printer = next(iter(commands.items()))
            self._step(f"'{command.line}'")
            has_run = all(scene.attempt(scene.node(name), command.line) for name in command.nodes or [printer])
            if not has_run or not until(PATIENCE, lambda: command not in advised(), 1):
                self._record({"advice": f"{printer} advises '{command.line}', which "
                                        + ("repairs nothing" if has_run else "fails")})
                return False
            if not (commands := advice.commands(self.settle(), scene.knowledge)):
                return True
        self._record({"advice": f"after {MOST_REPAIRS} commands a node still advises '{next(iter(commands)).line}'"})
        return False

    def try_promises(self, statuses: Sequence[Status]) -> None:
        scene, nodes = self.scene, self.scene.running()
        # A promise to clients that fail already has been judged as `green`.
        if "green" in self.findings:
            return
        if promise := next((status for status in statuses if status.promises_failover), None):
            for name in promise.active[:1]:
                scene.node(name).cut_power()
            self._require_service("failover", promise)
        if promise := next((status for status in statuses if status.says_ok), None):
            scene.reboot(*nodes)
            self._require_service("reboot", promise)

    def _require_service(self, event: str, promise: Status) -> None:
        if self.scene.is_served_within(PATIENCE):
            self._step(event)
            return
        self._step(f"{event} fails", self.scene.statuses())
        self._record({event: f"{promise}, failover_ready={promise.fields.get('failover_ready')}, "
                             f"and clients are not served after a {event}"})


def build(situation: Callable[[Scene], None], scene: Scene) -> None:
    situation(scene)
    # A site that is broken from its start gets no probe, since Buoy refuses it.
    if scene.has_probes and not scene.probed and scene.clients.urls() and scene.is_served_within(SETTLING):
        scene.await_service()


def judge(situation: Callable[[Scene], None], kind: Kind, steps: list[str], has_probes: bool = False) -> None:
    """`steps` gets what was seen and tried."""
    findings: Findings = {}
    with contextlib.closing(Scene(has_probes)) as scene:
        build(situation, scene)
        findings |= rules.left_failing(scene.harmful_apply)
        trial = Trial(scene, findings, steps)
        statuses = trial.watch_health() if kind is Kind.HEALTHY else trial.settle(kind is Kind.LOOMING)
        findings |= rules.silent(scene.silent_command, scene.clients.failing())
        trial.check_messages()
        scene.after_verdict()
        has_advice = kind in (Kind.SLIP, Kind.LOOMING) and advice.commands(statuses, scene.knowledge)
        if not has_advice:
            trial.try_promises(statuses)
        elif trial.follow_advice(statuses):
            trial.check_messages()
            trial.try_promises(scene.statuses())
    # The repair has removed the state in which the promise was made, so that state is built again.
    if has_advice and any(status.promises_failover or status.says_ok for status in statuses):
        with contextlib.closing(Scene(has_probes)) as scene:
            steps.append("without the repair")
            build(situation, scene)
            trial = Trial(scene, findings, steps)
            trial.try_promises(trial.settle(kind is Kind.LOOMING))
    if findings:
        raise Broken(findings)


def judged(kind: Kind) -> Callable[[Callable[[Scene], None]], Callable[..., None]]:
    """Makes a pytest test of a function that only builds a situation."""
    def decorate(situation: Callable[[Scene], None]) -> Callable[..., None]:
        @pytest.mark.parametrize("site", ["plain", "probed"])
        def test(record_property: Callable[[str, str], None], site: str) -> None:
            steps: list[str] = []
            try:
                judge(situation, kind, steps, has_probes=site == "probed")
            finally:
                record_property("figures", "; ".join(steps))

        return test

    return decorate


slip, looming, healthy = judged(Kind.SLIP), judged(Kind.LOOMING), judged(Kind.HEALTHY)
