"""
A scenario of any tier fails if a node has logged a bug or contradicts another at the end, and unless it has run the
manual's commands that manual/commands.txt credits it with.
"""
import pytest

from lab import machine, verdicts
from lab.known import Broken
from lab.manual import record
from lab.plugin import name_of


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    names = set(map(name_of, items))
    tiers = {name.partition("/")[0] for name in names}
    # --rounds changes the names.
    for name in set(record.load()) - names if config.option.rounds == 1 else ():
        if name.partition("/")[0] in tiers:
            raise pytest.UsageError(f"{record.FILE.name} lists what is no scenario: {name}")


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item):
    if missing := [c for c in record.load().get(name_of(item), ()) if not record.was_run(c, machine.SCRIPTS_RUN)]:
        pytest.fail("\n".join([f"{record.FILE.name} lists commands that were not run:", *missing]), pytrace=False)
    expected = [marker.args[0] for marker in item.iter_markers("logs")]
    if findings := verdicts.contradiction(machine.MACHINES) | verdicts.logged_bugs(expected):
        raise Broken(findings)
