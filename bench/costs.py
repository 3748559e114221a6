"""
The costs that grow with a machine or a configuration, beside the last release and the rival. Needs root, a quiet
machine, h2load, loop devices and tests/originals.sh.
"""
import argparse
import functools
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import large
from cost import applies, balancer, pair
from cost.results import BEFORE, OURS, Row, Setup, report
from lab import stack
from lab.sandbox import Sandbox
from lab.system import PROGRAM, Failure

CASES: dict[str, Callable[[Setup], list[Row]]] = {
    "rest": pair.rest, "site": pair.site, "start": balancer.start, "paused": balancer.paused,
    "download": balancer.download, "posts": balancer.posts, "checks": balancer.checks,
    "map": functools.partial(applies.apply, large.MAP), "2000": functools.partial(applies.apply, large.CERTIFICATES),
    "4000": applies.largest, "memory": applies.memory, "writes": pair.writes}
# It counts bytes, mostly waits, and so runs beside the last of the others.
BESIDE, BEGINS_WITH = "writes", "4000"


def measure(names: list[str], programs: dict[str, Path], rounds: int) -> list[str]:
    """Gives the failures. One does not stop the other cases."""
    def begin(name: str) -> Sandbox[list[Row]]:
        return Sandbox(lambda: CASES[name](Setup(programs, rounds)), 900)

    failures, begun = [], {}
    for name in names:
        if name == BEGINS_WITH and BESIDE in names:
            begun[BESIDE] = begin(BESIDE)
        try:
            for row in (begun.get(name) or begin(name)).result():
                report(row)
        except Failure as failure:
            failures.append(f"bench costs: {name}: {failure}\n")
    return failures


def main() -> int:
    parser = argparse.ArgumentParser("./buoy bench costs", description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"only these of: {', '.join(CASES)}")
    parser.add_argument("-r", "--rounds", type=int, default=5, help="the slow cases have 3 at most")
    parser.add_argument("--before", type=Path, metavar="PROGRAM", help="in place of the last release")
    options = parser.parse_args()
    if os.geteuid() or options.rounds < 1 or set(options.cases) - set(CASES):
        parser.error(f"it needs root, at least one round, and cases among these: {', '.join(CASES)}")
    if subprocess.run([large.HAPROXY, "-v"], capture_output=True).returncode or not shutil.which("h2load"):
        parser.error("it needs h2load, and HAProxy 3.2 and 3.4, which tests/originals.sh installs")
    names = [name for name in CASES if name in (options.cases or CASES)]
    # Releases are built outside the sandboxes, which have no network.
    programs = {OURS: PROGRAM, BEFORE: (options.before or stack.release(stack.RELEASES[-1])).resolve()}
    failures = measure(names, programs, options.rounds)
    sys.stderr.writelines(failures)
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
