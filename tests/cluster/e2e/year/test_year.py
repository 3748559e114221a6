"""Each way into Buoy is followed by the same ordinary year, under traffic. docs/dev/lab.md describes it."""
import functools
import os
import random

import pytest

from lab.known import Broken
from lab.stack import RELEASES, release, runtime
from lab.system import Failure
from lab.year import steps
from lab.year.active import ActiveCluster
from lab.year.pair import Pair, Runner
from lab.year.restore import restore_both
from lab.year.ways import WAYS

# This way keeps Debian 12's HAProxy 2.6, whose former worker can crash as it exits, also without Buoy.
MARKS = {"pcs": [pytest.mark.logs(r"haproxy\[\d+\]: .* Former worker \(\d+\) exited with code 139")]}


def prepare(name):
    Pair.prepare(WAYS[name].suite)
    if name == "last-release":
        release(RELEASES[-1])


@pytest.mark.limit(2400)
@pytest.mark.parametrize("name", [
    pytest.param(name, marks=[pytest.mark.prepare(call=functools.partial(prepare, name)), *MARKS.get(name, [])])
    for name in WAYS])
def test_year(name, request, record_property):
    is_gate = bool(request.config.option.gate)
    seed = int(os.environ.get("BUOY_SEED_FROM", 0 if is_gate else random.randrange(1, 10**6)))
    first = random.Random(f"{seed} {name}").choice(steps.STEPS) if seed else steps.STEPS[0]
    record_property("figures", f"BUOY_SEED_FROM={seed} begins with {first.__name__}")
    way = WAYS[name]
    pair = ActiveCluster(way) if way.form else Pair(way)
    if way.interfaces > 1:
        pair.make_bare()
    pair.add(2)
    pair.serve()
    try:
        way.enter(pair)
        pair.check("the way in")
        if pair.runner is Runner.CLUSTER:
            assert f"Nbthread: {way.threads}\n" in runtime(pair.roles()[0], "show info")
        pair.add_probe()
        pair.add_recipient()
        steps.live(pair, first)
        restore_both(pair)
    except Failure as failure:
        pair.findings["stopped"] = str(failure)
    if pair.findings or request.config.option.logs:
        for node in pair.nodes:
            node.save_journal()
    for line in pair.figures if request.config.option.logs else ():
        record_property("figures", line)
    if pair.findings:
        raise Broken(pair.findings)
