"""
Runs a recording agent under Buoy and under Pacemaker, and compares the calls, their order and their environment.
In most steps one call of the agent aborts the transition, fails or hangs.

Pacemaker is 3.0 from tests/originals.sh, whose plans are Buoy's. With 2.1, the plans themselves differ.
"""
import time
from pathlib import Path

import pytest

from lab.known import Broken
from lab.system import ORIGINALS, WORK, each, require, seeds, sh, until

from .agent_differences import EXPLAINED, differences
from .agent_scenario import Scenario
from .pair import Pair

# Seeds that have shown a difference. They stay here when it is fixed.
FOUND = (21, 45, 66, 80, 123, 127, 138, 139, 160, 165, 200, 209, 213, 218, 228, 259, 295)


class Recorded(Pair):
    """Both machines have the same /srv, so the agent's calls are in one order."""

    def __init__(self, stack, base):
        super().__init__(stack, base)
        self.shared, self.calls = WORK / stack, WORK / stack / "calls"
        for node in self.values():
            sh(f"mkdir -p {self.shared}/traps {self.shared}/state; mount --bind {self.shared} {node.file('/srv')}")
            node.write("/usr/lib/ocf/resource.d/test/recorder", Path(__file__).with_name("recorder").read_text(), 0o755)


def settle(pair):
    """Waits until the DC is idle, and the agent was not called meanwhile."""
    def quiet():
        size = pair.calls.stat().st_size
        time.sleep(0.7)
        return size == pair.calls.stat().st_size and pair.is_idle()
    require(240, quiet, f"{pair.stack} is idle")


def look_again(pair):
    """
    A recovery can take two plans. Buoy makes the second at once; Pacemaker at the next event, or after
    cluster-recheck-interval. So Pacemaker gets events until one brings no call.
    """
    size = None
    while size != (size := pair.calls.stat().st_size):
        pair.tool("crm_attribute", "-t", "crm_config", "-n", "look", "-v", str(time.monotonic()))
        settle(pair)


def record(pair, seed):
    pair.start()
    scenario, calls, steps, has_failed = Scenario(seed), pair.calls, [], False
    for step, trap in scenario.steps():
        calls.write_text("")
        if step == "crash" and scenario.timeout == 6:
            pair.configure(*scenario.configuration())
            settle(pair)
        if trap:
            (pair.shared / f"traps/{trap[0]}.{scenario.name}.{trap[1]}").write_text(trap[2] + "\n")
        state = pair.shared / f"state/{scenario.best}.{scenario.name}"
        if step != "crash":
            pair.configure(*scenario.configuration())
        elif state.exists() and state.read_text():
            state.write_text("")

            # No monitor runs after a failed stop.
            until(8, lambda: calls.stat().st_size)
        settle(pair)
        has_failed |= step == "crash" or bool(trap and trap[2] not in ("option", "attribute"))
        if has_failed and pair.stack == "pacemaker":
            look_again(pair)
        for file in (pair.shared / "traps").iterdir():
            file.unlink()
        steps.append([f"{scenario.kind}: {step}, trap {trap}", calls.read_text().splitlines()])
    pair.configure()
    settle(pair)
    pair.tool("crm_resource", "--refresh")
    settle(pair)
    return steps


@pytest.mark.parametrize("seed", sorted({*seeds(20, first=1), *FOUND}))
def test_agent_calls(seed):
    assert (ORIGINALS / "usr/sbin/pacemakerd").exists(), "Pacemaker 3.0 is missing: tests/originals.sh installs it"
    both = Recorded("pacemaker", ORIGINALS), Recorded("buoy", Path("/"))
    theirs, ours = each(lambda pair: record(pair, seed), both)
    assert any(calls for _, calls in theirs), "the agent has recorded no call"
    causes = dict(differences(theirs, ours))
    print(f"{sum(len(calls) for _, calls in ours)} calls", *causes, sep="\n")
    if unexplained := {cause: example for cause, example in causes.items() if cause not in EXPLAINED}:
        raise Broken(unexplained)
