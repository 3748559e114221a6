"""
Runs a recording agent under Buoy and under Pacemaker, and compares the calls, their order and their environment.
In most steps one call of the agent aborts the transition, fails or hangs.

Pacemaker is 3.0 from tests/originals.sh, whose plans are Buoy's. With 2.1, the plans themselves differ.
"""
import itertools
import json
import time
from pathlib import Path

import pytest

from lab.known import Broken
from lab.system import LOGS, ORIGINALS, WORK, each, require, seeds, sh, until

from . import fence_scenario
from .agent_differences import EXPLAINED, differences, fence_differences, hazards
from .agent_scenario import Scenario
from .pair import Pair

# Seeds that have shown a difference. They stay here when it is fixed.
FOUND = (21, 45, 66, 80, 123, 127, 138, 139, 160, 165, 200, 209, 213, 218, 228, 259, 295)


class Recorded(Pair):
    """Both machines have the same /srv, so the agent's calls are in one order."""

    def __init__(self, stack, base, label=None):
        super().__init__(stack, base, label)
        self.shared, self.calls = WORK / self.label, WORK / self.label / "calls"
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


def record_fencing(pair):
    for node, agent in itertools.product(pair.values(), fence_scenario.AGENTS):
        node.write(f"/usr/sbin/fence_{agent}", Path(__file__).with_name("fence_recorder").read_text(), 0o755)
        node.write(f"/usr/sbin/fence_{agent}.xml", fence_scenario.meta_data(agent))
    pair.start()
    steps = []
    for cases in fence_scenario.rounds():
        pair.calls.write_text("")
        pair.configure(**fence_scenario.configuration(cases))
        settle(pair)
        steps.append(["start", True, sorted(pair.calls.read_text().splitlines())])
        for target, (option, devices) in cases.items():
            pair.calls.write_text("")
            command = "buoy " * (pair.stack == "buoy") + f"stonith_admin --{option} {target} --timeout 20"
            status, _ = pair["n1"].attempt(command, 150)
            steps.append([f"{option}: {devices}", status == 0, pair.calls.read_text().splitlines()])
    return steps


def on_each(work, *more):
    """The recordings of Pacemaker 3.0, Buoy and any other pair. They are kept with the logs."""
    assert (ORIGINALS / "usr/sbin/pacemakerd").exists(), "Pacemaker 3.0 is missing: tests/originals.sh installs it"
    recordings = each(work, (Recorded("pacemaker", ORIGINALS), Recorded("buoy", Path("/")), *more))
    (LOGS / "calls.json").write_text(json.dumps(recordings, indent=1))
    return recordings


@pytest.mark.parametrize("seed", sorted({*seeds(20, first=1), *FOUND}))
def test_agent_calls(seed):
    theirs, ours = on_each(lambda pair: record(pair, seed))
    assert any(calls for _, calls in theirs), "the agent has recorded no call"
    causes = dict(differences(theirs, ours)) | dict(hazards(ours))
    print(f"{sum(len(calls) for _, calls in ours)} calls", *causes, sep="\n")
    if unexplained := {cause: example for cause, example in causes.items() if cause not in EXPLAINED}:
        raise Broken(unexplained)


def test_fence_agent_calls():
    """Where Pacemaker 3.0 and the installed 2.1 differ, either is right: users come from both."""
    theirs, ours, older = on_each(record_fencing, Recorded("pacemaker", Path("/"), "installed"))
    assert any(calls for _, _, calls in theirs), "the agent has recorded no call"
    print(f"{sum(len(calls) for _, _, calls in ours)} calls")
    found = list(fence_differences(ours, theirs, older))
    assert not found, "\n".join(found)
