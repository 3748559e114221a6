"""Runs one test program within its time limits."""
import os
import subprocess
import tempfile
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

import processes
from report import Report, Result

LOOK_SECONDS = 0.05
MOST_STARTS = 10

interrupted = threading.Event()


@dataclass
class Job:
    title: str
    project: object
    cases: list
    test_seconds: float = 120
    program_seconds: float = 1800
    environment: dict = field(default_factory=dict)
    arguments: tuple = ()
    network: bool = True  # a network namespace of its own
    one_authority: bool = False


def run(job, cases):
    """A result for each case.

    xunit cannot stop a synchronous test, so a test that passes its limit takes its program with it, as one that
    crashes does. The program then starts again for the cases that have no result yet.
    """
    results = []
    deadline = time.monotonic() + job.program_seconds
    for _ in range(MOST_STARTS):
        report, blamed, problem = _start(job, cases, deadline)
        done = report.finished | {result.case for result in report.results + blamed if result.status == "failed"}
        results += [result for result in report.results + blamed if result.case in done or result.case is None]
        cases = [case for case in cases if case not in done]
        if problem and not blamed:
            results.append(Result(job.title, "failed", problem))
        if not cases or not blamed or time.monotonic() > deadline:
            break
    if cases:
        names = "\n".join(case.name for case in cases)
        results.append(Result(job.title, "failed", f"{len(cases)} of its tests did not run:\n{names}"))
    return results


def _start(job, cases, deadline):
    """The report, failures for the tests that ended the program, and what went wrong with it."""
    with tempfile.TemporaryDirectory(prefix="buoy-test-") as directory:
        messages, log = Path(directory, "report"), Path(directory, "log")
        arguments = ["-reporter", "file", "-ignoreFailures", *job.arguments]
        arguments += [word for case in cases for word in ("-id", case.id)]
        command = processes.prefix(directory, job.network, job.one_authority)
        command += job.project.invocation(arguments, directory)
        report = Report(cases, time.monotonic())
        with messages.open("w+b", buffering=0) as stream, log.open("ab") as output:
            others = processes.children()
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                       env={**os.environ, **job.environment, "BUOY_REPORT": str(messages)})
            try:
                tests, problem = _watch(job, process, stream, report, deadline)
            finally:
                process.kill()
                process.wait()
                if not processes.can_isolate():
                    processes.end_children(but=others)
        said = "\n".join(log.read_text(errors="replace").splitlines()[-40:])
        problem = problem and f"{problem}\n{said}".strip()
        blamed = [Result(name, "failed", problem, case, time.monotonic() - start) for name, case, start in tests]
        return report, blamed, problem


def _watch(job, process, stream, report, deadline):
    while not interrupted.wait(LOOK_SECONDS):
        # In this order a runner that was stalled itself has read all that happened until now.
        now, status = time.monotonic(), process.poll()
        report.feed(stream.read(), time.monotonic())
        if status == 0 and not report.running():
            return [], None
        if status is not None:
            return report.running(), f"the test program exited with status {status}"
        if late := report.running(since=now - job.test_seconds):
            return late, f"it did not end within its time limit of {job.test_seconds:g} s"
        if now - report.heard > job.test_seconds:
            return [], f"the test program hung outside a test for {job.test_seconds:g} s"
        if now > deadline:
            return report.running(), f"the test program did not end within {job.program_seconds:g} s"
    raise KeyboardInterrupt
