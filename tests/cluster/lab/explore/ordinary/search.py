"""Runs plans on all three stacks, several side by side, and prints the differences."""
import filecmp
import functools
import re
import shutil
import time
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

from ... import turns
from ...known import Broken
from ...sandbox import Sandbox
from ...stack import RELEASES, Keepalived, Stack, release
from ...system import Failure, now
from ..verdict import RESULTS
from .compare import Comparison, Verdict
from .plan import Plan, draw
from .run import run


def judge(plan: Plan, logs: Path) -> Verdict:
    if problem := plan.problem():
        raise Failure(problem)
    ours, rival, last = Stack(), Keepalived(), Stack(release(RELEASES[-1]))
    with turns.kernel(alone=False):
        runs = [run(plan, last if plan.begins_with_release else ours, ours, logs / "buoy"),
                run(plan, rival, rival, logs / "keepalived")]
        if not filecmp.cmp(ours.program, last.program):
            runs.append(run(plan, last, last, logs / "release"))
        own, rivals, *released = (sandbox.result() for sandbox in runs)
    return Comparison(plan, own, rivals, released[0] if released else own).verdict


def check(plan: Plan) -> None:
    """For a scenario."""
    logs = RESULTS / re.sub(r"\W+", "-", f"{plan.site} {plan.text}")[:200]
    print(f"logs: {logs}")
    if findings := judge(plan, logs).findings:
        raise Broken(findings)


def search(seeds: Iterable[int], steps: float, seconds: float, jobs: int) -> int:
    """Seeds begin until they have so many steps, or the time is over."""
    release(RELEASES[-1])
    began, running, done = now(), dict[int, Sandbox[Verdict]](), list[Verdict]()

    def collect(leaving: int) -> None:
        while len(running) > leaving:
            time.sleep(0.2)
            for seed in [seed for seed, sandbox in running.items() if sandbox.is_done()]:
                done.append(_report(seed, running.pop(seed)))

    for seed in seeds:
        collect(jobs - 1)
        if steps <= 0 or now() - began > seconds:
            break
        steps -= len(draw(seed).steps)
        running[seed] = Sandbox(functools.partial(judge, draw(seed), _logs(seed)), 1000)
    collect(0)
    for difference, count in sum((verdict.intended for verdict in done), Counter[str]()).items():
        print(f"intended, {count} times: {difference}")
    failed = sum(bool(verdict.findings) for verdict in done)
    print(f"{sum(verdict.steps for verdict in done)} steps were compared in {now() - began:.0f} s. Logs: {RESULTS}")
    print(f"{len(done) - failed} passed, {failed} failed, 0 skipped")
    return int(failed > 0)


def _logs(seed: int) -> Path:
    return RESULTS / f"ordinary-{seed}"


def _report(seed: int, sandbox: Sandbox[Verdict]) -> Verdict:
    try:
        verdict = sandbox.result()
    except Failure as failure:
        verdict = Verdict({"lab": str(failure)})
    if verdict.findings:
        print(f"seed {seed}: failed: check({draw(seed)})",
              *(f"    {kind}: {what}" for kind, what in verdict.findings.items()), sep="\n", flush=True)
    else:
        print(f"seed {seed}: passed: {draw(seed).site}, {verdict.steps} steps", flush=True)
        shutil.rmtree(_logs(seed))
    return verdict
