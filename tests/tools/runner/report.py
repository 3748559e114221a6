"""Turns xunit's messages (tests/projects/Common/ReportFile.cs) into results."""
import json
from dataclasses import dataclass

STATUS = {"test-passed": "passed", "test-failed": "failed", "test-skipped": "skipped", "test-not-run": "skipped"}


@dataclass
class Result:
    name: str
    status: str  # passed, failed, skipped or void
    message: str = ""
    case: object = None
    seconds: float = 0
    span: tuple = None  # monotonic start and end of a test that came to its end by itself
    trace: str = ""
    output: str = ""
    job: str = ""

    @property
    def ours(self):
        return self.case is None or self.case.tier != "reference"


def _error(message):
    return {"message": "\n".join(f"{kind}: {text}" for kind, text in
                                 zip(message["ExceptionTypes"], message["Messages"])),
            "trace": "\n".join(filter(None, message["StackTraces"]))}


class Report:
    """What one start of a test program has reported so far."""

    def __init__(self, cases, now):
        self.results = []
        self.finished = set()
        self.heard = now
        self._cases = {case.id: case for case in cases}
        self._running = {}
        self._rest = b""

    def feed(self, data, now):
        *lines, self._rest = (self._rest + data).split(b"\n")
        for line in lines:
            self.heard = now
            self._take(json.loads(line.decode(errors="replace")), now)

    def running(self, since=float("inf")):
        """Name, case and start of the tests that began before that time and have not ended."""
        return [test for test in self._running.values() if test[2] < since]

    def _take(self, message, now):
        kind = message["$type"]
        case = self._cases.get(message.get("TestCaseUniqueID"))
        if kind == "test-starting":
            self._running[message["TestUniqueID"]] = (message["TestDisplayName"], case, now)
        elif kind == "test-case-finished":
            self.finished.add(case)
        elif kind in STATUS:
            name, _, start = self._running.pop(message["TestUniqueID"])
            seconds = message.get("ExecutionTime", 0)
            why = _error(message) if kind == "test-failed" else {"message": message.get("Reason", "")}
            self.results.append(Result(name, STATUS[kind], case=case, seconds=seconds, output=message.get("Output", ""),
                                       span=(min(start, now - seconds), now), **why))
        else:
            # Outside a test: a fixture's cleanup, or an exception on another thread.
            self.results.append(Result(f"{case.name} ({kind})" if case else kind, "failed", **_error(message)))
