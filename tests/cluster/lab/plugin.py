"""The lab's part of pytest: a sandbox for each scenario, logs of those that fail, and the known failures."""
import fnmatch
import re
from collections import Counter
from collections.abc import Generator
from typing import Any

import pytest
from _pytest.runner import runtestprotocol

from . import gate, known, turns
from .machine import MACHINES
from .sandbox import Sandbox, keep_logs
from .system import LOGS, REPOSITORY, Failure

SCENARIOS, RESULTS = REPOSITORY / "tests/cluster/e2e", REPOSITORY / "out/e2e"
VOID_RUNS = 3


def name_of(item: pytest.Item) -> str:
    """TIER/FUNCTION[PARAMETERS], without "test_"."""
    return f"{item.path.relative_to(SCENARIOS).parts[0]}/{item.name.removeprefix('test_')}"


def without_round(name: str) -> str:
    return re.sub(r"\[round\d+]|round\d+-|-round\d+", "", name)


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("lab")
    group.addoption("--filter", action="append", metavar="NAME", help="a part of a scenario's name; * is a wildcard")
    group.addoption("--list", action="store_true", help="print the scenarios and run none")
    group.addoption("--known", action="store_true", help=f"run only those of {known.FILE.name}")
    group.addoption("--gate", metavar="PART", help=f"run that part of {gate.FILE.name}, and repeat nothing")
    group.addoption("--full", action="store_true", help="with the full counts and sizes; can take an hour")
    group.addoption("--rounds", type=int, default=1, help="how often each scenario runs")
    group.addoption("--logs", action="store_true", help="keep the logs of scenarios that pass too")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "limit(seconds): the scenario's time limit; 600 s without it")
    config.addinivalue_line("markers", "logs(pattern): the scenario causes such a crash or error on purpose")
    config.addinivalue_line("markers", "outside: the scenario gets no sandbox; it makes its own, or needs none")
    config.addinivalue_line("markers", "prepare(call=function): runs before the sandbox is made, so it can download")


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if (rounds := metafunc.config.option.rounds) > 1:
        metafunc.fixturenames.append("round")
        metafunc.parametrize("round", [f"round{number + 1}" for number in range(rounds)])


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    names = chosen = {name_of(item) for item in items}
    if config.option.known or config.option.gate:
        file, listed = ((gate.FILE, gate.load()[config.option.gate].scenarios) if config.option.gate
                        else (known.FILE, list(known.load())))
        if gone := set(listed) - set(map(without_round, names)):
            raise pytest.UsageError(f"{file.name} lists what is no scenario: {', '.join(sorted(gone))}")
        chosen = {name for name in names if without_round(name) in listed}
        items.sort(key=lambda item: listed.index(without_round(name_of(item))) if name_of(item) in chosen else 0)
    matches = {part: fnmatch.filter(chosen, f"*{part}*".replace("[", "[[]")) for part in config.option.filter or [""]}
    if unmatched := [part for part, found in matches.items() if part and not found]:
        raise pytest.UsageError(f"no scenario's name contains '{unmatched[0]}'; --list prints them")
    items[:] = [item for item in items if any(name_of(item) in found for found in matches.values())]


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> bool | None:
    if not session.config.option.list or session.testsfailed:
        return None
    print(*map(name_of, session.items), sep="\n")
    return True


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> bool:
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    # Without a next item all is torn down, so the sandbox of the next scenario inherits nothing.
    for report in runtestprotocol(item, log=False) if item.get_closest_marker("outside") else _sandboxed(item):
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


def _sandboxed(item: pytest.Item) -> list[pytest.TestReport]:
    hook, limit = item.ihook, item.get_closest_marker("limit")
    try:
        for marker in item.iter_markers("prepare"):
            marker.kwargs["call"]()
        for _ in range(1 if item.config.option.gate else 1 + VOID_RUNS):
            with turns.kernel(alone=False):
                results = Sandbox(lambda: [hook.pytest_report_to_serializable(config=item.config, report=r) for r in
                                           runtestprotocol(item, log=False)], *(limit.args if limit else ())).result()
            reports = [hook.pytest_report_from_serializable(config=item.config, data=data) for data in results]
            if not (void := "".join(getattr(report, "void", "") for report in reports)):
                break
            item.user_properties.append(("figures", f"void, the machine stalled: {void}"))
    except Failure as failure:
        reports = [pytest.TestReport(item.nodeid, item.location, {}, "failed", str(failure), "call")]
    return reports


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    report = (yield).get_result()
    if report.skipped and item.config.option.gate:
        report.outcome, report.longrepr = "failed", f"the gate skips nothing: {report.longrepr}"
    entry = known.load().get(without_round(name_of(item)))
    if isinstance(error := call.excinfo and call.excinfo.value, known.Void):
        report.void = str(error).splitlines()[0]
    if entry and isinstance(error, known.Broken) and entry.excuses(error.promises):
        report.outcome, report.wasxfail = "skipped", ", ".join(sorted(error.promises))
    elif entry and entry.always and report.passed and call.when == "call":
        report.outcome, report.longrepr = "failed", f"it passes: remove it from {known.FILE.name}"
    if LOGS.exists() and (report.failed or item.config.option.logs):
        for machine in MACHINES:
            (LOGS / f"{machine.name}-disk.txt").write_text(machine.own_logs())
        keep_logs(directory := RESULTS / re.sub(r"[^\w/.]+", "-", name_of(item)).rstrip("-"))
        report.sections.append(("logs", str(directory)))
    if report.failed and (part := item.config.option.gate):
        report.sections.append(("to repeat it", f"./buoy test --release {part} --filter '{name_of(item)}'"))


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """One table of what scenarios have measured, from record_property("figures", …)."""
    for line in sorted(f"{report.nodeid.rpartition('::test_')[2]:<35} {text}"
                       for outcome in ("passed", "failed", "xfailed") for report in terminalreporter.getreports(outcome)
                       for name, text in report.user_properties if name == "figures"):
        terminalreporter.write_line(line)


def pytest_unconfigure(config: pytest.Config) -> None:
    """The last line of every tier."""
    if (terminal := config.pluginmanager.get_plugin("terminalreporter")) and terminal.stats and not config.option.list:
        count = Counter({kind: len(reports) for kind, reports in terminal.stats.items()})
        terminal.write_line(f"{count['passed']} passed, {count['failed'] + count['error']} failed, "
                            f"{count['skipped'] + count['xfailed']} skipped")
