"""Draws situations, judges them, and prints each new failure as a scenario without needless parts."""
import argparse
import functools
import itertools
import json
import random
import shutil
import time
from collections import Counter
from collections.abc import Generator, Sequence
from dataclasses import dataclass

from ..sandbox import Sandbox
from ..stack import RELEASES, release
from ..system import Failure, now
from .situation import CROWDS, KINDS, Pair, Situation, draw
from .verdict import RESULTS, Outcome, judge

TRIED = RESULTS / "pairs.json"
# Of so many seeds of one kind, the first runs whose faults are untried.
CANDIDATES = 20


def shrink(situation: Situation) -> Generator[Situation, bool, None]:
    """Yields simpler situations, and is told whether each still fails. Groups of parts are halved if one is needed."""
    groups = [list(situation.unusual()), *([str(step)] for step in reversed(situation.faults()))]
    while groups:
        simpler = situation.without(*(group := groups.pop(0)))
        if group and (simpler.steps or simpler.unusual()) and not simpler.problem() and (yield simpler):
            situation = simpler
        elif len(group) > 1:
            groups += [group[:len(group) // 2], group[len(group) // 2:]]


@dataclass
class Finding:
    seed: int
    promise: str
    what: str
    situation: Situation
    times: int = 1
    is_minimal: bool = False

    def __str__(self) -> str:
        return (f"def test_seed_{self.seed}_{self.promise.replace('-', '_')}():\n"
                f"    # {self.promise}: {self.what}\n    # Failed in {self.times} runs"
                f"{'' if self.is_minimal else '; may have needless parts'}.\n    check({self.situation})\n")


# A job yields a situation, the name of its logs and whether the rival is needed. It is sent the findings.
Job = Generator[tuple[Situation, str, bool], dict[str, str], None]


class Search:
    def __init__(self, seed: int, candidates: int, tried: set[Pair]) -> None:
        self.seed, self.candidates, self.tried = seed, candidates, tried
        self.waiting: list[Finding] = []
        self.reported: list[Finding] = []
        self.counts = Counter[str]()

    def explore(self) -> Job:
        seeds = range(self.seed, self.seed + self.candidates * len(KINDS), len(KINDS))
        self.seed = seeds.stop + 1
        seed = next((s for s in seeds if draw(s).plot() not in self.tried), seeds[0])
        self.tried.add(draw(seed).plot())
        findings = yield (situation := draw(seed)), str(seed), True
        verdict = "broken lab" if "lab" in findings else "failed" if findings else "passed"
        self.counts[verdict] += 1
        print(f"seed {seed}: {verdict}: {situation}", *(f"    {p}: {w}" for p, w in findings.items()), sep="\n")
        if verdict == "passed":
            shutil.rmtree(RESULTS / str(seed))
        if verdict != "broken lab":
            self.tried |= situation.pairs()
            # To simplify a crowded node's finding, each attempt would need the whole machine.
            (self.reported if situation.has(*CROWDS) else self.waiting).extend(
                Finding(seed, promise, what, situation) for promise, what in findings.items()
                if promise != "green" or "unserved" not in findings)

    def simplify(self) -> Job:
        """The finding that is least like those before it."""
        def likeness(f: Finding) -> tuple[int, ...]:
            alike = [other for other in self.reported if other.promise == f.promise]
            return (sum(other.situation.steps.split()[:1] == f.situation.steps.split()[:1] for other in alike),
                    len(alike) // 3, len(list(f.situation.parts())))

        self.waiting.remove(finding := min(self.waiting, key=likeness))
        self.reported.append(finding)
        attempts = shrink(finding.situation)
        try:
            simpler = next(attempts)
            while True:
                findings = yield simpler, f"{finding.seed}-{finding.promise}", finding.promise == "worse"
                if finding.promise in findings:
                    finding.situation, finding.what = simpler, findings[finding.promise]
                    finding.times += 1
                simpler = attempts.send(finding.promise in findings)
        except StopIteration:
            finding.is_minimal = True
            print(finding)

    def drop_explained(self) -> None:
        self.waiting = [f for f in self.waiting if not any(
            known.promise == f.promise and f.situation.contains(known.situation) for known in self.reported)]

    def run(self, seconds: float, jobs: int, draws: float) -> None:
        """The first third of the time only draws. Then a third of the jobs simplify, and in the last sixth all."""
        began, running, simplifying = now(), dict[Job, Sandbox[Outcome]](), set[Job]()

        def start(job: Job, findings: dict[str, str] | None = None) -> None:
            try:
                situation, name, with_rival = next(job) if findings is None else job.send(findings)
            except StopIteration:
                return
            if now() - began < seconds:
                running[job] = Sandbox(functools.partial(judge, situation, RESULTS / name, with_rival), 700)

        while running or (now() - began < seconds and (draws or self.waiting)):
            time.sleep(1)
            for job in [job for job, sandbox in running.items() if sandbox.is_done()]:
                try:
                    start(job, running.pop(job).result().findings)
                except Failure as failure:
                    start(job, {"lab": str(failure)})
            self.drop_explained()
            if (share := (now() - began) / seconds) >= 1 or len(running) >= jobs:
                continue
            most = jobs if share > 5 / 6 or not draws else jobs // 3 if share > 1 / 3 else 0
            if self.waiting and len(simplifying & set(running)) < most:
                simplifying.add(job := self.simplify())
                start(job)
            elif draws:
                draws -= 1
                start(self.explore())


def main(words: Sequence[str]) -> int:
    parser = argparse.ArgumentParser("./buoy test --area explore", description=__doc__,
                                     epilog="BUOY names the program (default: out/buoy). See docs/dev/lab.md.")
    parser.add_argument("--minutes", type=float, default=10, help="no run begins after that time (default: 10)")
    parser.add_argument("--jobs", type=int, default=8, help="runs side by side (default: 8)")
    parser.add_argument("--from", type=int, dest="first", metavar="SEED", help="the first seed (default: any)")
    parser.add_argument("--seed", type=int, help="only this one; it gives the same situation, not the same timing")
    parser.add_argument("--ordinary", action="store_true",
                        help="compare an operator's ordinary steps with keepalived and with the last release")
    parser.add_argument("--steps", type=int, help="with --ordinary: so many steps, in place of --minutes")
    options = parser.parse_args(words)
    if options.minutes <= 0 or options.jobs < 1:
        parser.error("--minutes, --jobs: expected a number above 0")
    if options.steps is not None and (options.steps < 1 or not options.ordinary):
        parser.error("--steps: expected a number above 0, and --ordinary")
    is_one = options.seed is not None
    first = options.seed if is_one else random.randrange(10**8) if options.first is None else options.first
    if options.ordinary:
        from .ordinary import search as ordinary
        steps, seconds = (options.steps, float("inf")) if options.steps else (float("inf"), options.minutes * 60)
        return ordinary.search([first] if is_one else itertools.count(first), steps, seconds, options.jobs)
    if not is_one or draw(options.seed).released:
        release(RELEASES[-1])
    RESULTS.mkdir(parents=True, exist_ok=True)
    tried = {(a, b) for a, b in json.loads(TRIED.read_text())} if TRIED.exists() else set()
    search = Search(first, 1 if is_one else CANDIDATES, tried)
    try:
        search.run(options.minutes * 60, options.jobs, 1 if is_one else float("inf"))
    except KeyboardInterrupt:
        print("interrupted")
    TRIED.write_text(json.dumps(sorted(tried)))
    print("--- scenarios for tests/cluster/e2e/serving", *search.reported, *search.waiting, sep="\n\n")
    possible = {pair for seed in range(20000) for pair in draw(seed).pairs() if pair[0] != "plot"}
    print(f"{len(tried & possible)} of {len(possible)} pairs of choices are tried, by this and earlier runs. "
          f"{search.counts['broken lab']} situations did not come up. Logs: {RESULTS}")
    print(f"{search.counts['passed']} passed, {search.counts.total() - search.counts['passed']} failed, 0 skipped")
    return int(search.counts.total() > search.counts["passed"])
