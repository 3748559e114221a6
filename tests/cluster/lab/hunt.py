"""`./buoy test --hunt MINUTES`: looks for new faults with new seeds. What it finds does not fail the run."""
import argparse
import itertools
import os
import random
import shlex
import subprocess
from collections.abc import Callable, Sequence

from .booted.configurations import CONFIGURATIONS
from .gate_run import LAUNCHER, NO_VERDICT, install_rivals
from .system import REPOSITORY, Failure, now

AREA = [LAUNCHER, "test", "--area"]
# The explorer finds most, so it comes first and gets up to so many minutes of each round.
EXPLORING = 20
# Each makes a command from a seed and the minutes that are left.
Hunter = Callable[[int, float], list[str]]
OF_THE_PROGRAM: dict[str, Hunter] = {
    "explore": lambda seed, left: [*AREA, "explore", f"--from={seed}", f"--minutes={min(left, EXPLORING):.2f}"],
    "ordinary": lambda seed, left: [*AREA, "explore", "--ordinary", f"--from={seed}", f"--minutes={min(left, 5):.2f}"],
    "nemesis": lambda seed, _: [*AREA, "nemesis", "--filter=seeds", f"--seed={seed}", "--seeds=5"],
    "promise": lambda seed, _: [*AREA, "promise", f"--filter=[{[*CONFIGURATIONS][seed % len(CONFIGURATIONS)]}/"],
    "network": lambda seed, _: ["env", f"BUOY_SEED_FROM={seed}", "BUOY_SEEDS=200", *AREA, "network",
                                "--filter=differential"]}
OF_THE_SOURCE: dict[str, Hunter] = {
    "simulator": lambda seed, _: [LAUNCHER, "sim", "--cluster", "--impaired", "--from", str(seed), "--seeds", "100"],
    "properties": lambda seed, _: ["env", f"BUOY_SEED_FROM={seed}", LAUNCHER, "test"],
    "fuzzers": lambda seed, _: ["env", f"BUOY_SEED_FROM={seed}", str(REPOSITORY / "tests/tools/fuzz.sh"), "0.5"]}


def main(words: Sequence[str]) -> int:
    hunters = OF_THE_PROGRAM | ({} if "BUOY" in os.environ else OF_THE_SOURCE)
    parser = argparse.ArgumentParser("./buoy test --hunt", description=__doc__,
                                     epilog="BUOY names another program, such as a release. See docs/dev/testing.md.")
    parser.add_argument("minutes", type=float, help="nothing begins after that time")
    parser.add_argument("--only", action="append", choices=list(hunters), help="without it, all take turns")
    options = parser.parse_args(words)
    if not options.minutes > 0:
        parser.error("minutes: expected a number above 0")
    try:
        install_rivals()
    except Failure as failure:
        print(failure)
        return NO_VERDICT
    end, failed = now() + 60 * options.minutes, []
    for name in itertools.takewhile(lambda _: now() < end, itertools.cycle(options.only or hunters)):
        command = hunters[name](random.randrange(10**6, 10**9), max(0.01, (end - now()) / 60))
        print(f"--- hunt: {shlex.join(command)}")
        failed += [shlex.join(command)] * bool(subprocess.call(command))
    print("--- these have found something, or could not run:" if failed else "--- nothing was found", *failed, sep="\n")
    return 0
