"""
What `./buoy test --area NAME` runs: the explorer, or pytest on tests/cluster/e2e/NAME. Other arguments go to pytest.
`gate PART` runs a part of the release gate.
"""
import argparse
import sys

import pytest

from . import gate, gate_run, hunt
from .system import REPOSITORY

SCENARIOS = REPOSITORY / "tests/cluster/e2e"
# Scenarios side by side, where they bear it.
JOBS = {"serving": 6, "known": 6, "network": 4, "switch": 4, "promise": 6, "manual": 2, "year": 3, "slips": 12}


def main(tier: str, *words: str) -> int:
    if tier in ("release", "hunt"):
        return gate_run.main(words) if tier == "release" else hunt.main(words)
    if tier == "explore":
        from .explore import search
        return search.main(words)
    jobs, tiers = JOBS.get(tier, 1), sorted(SCENARIOS.glob("[a-z]*/")) if tier == "known" else [SCENARIOS / tier]
    if tier == "gate":
        # "loadgroup" deals the scenarios out one by one, so the long ones at the top run side by side.
        part, words = gate.load()[words[0]], ("-rfEs", "--dist=loadgroup", f"--gate={words[0]}", *words[1:])
        jobs, tiers = part.jobs, sorted({SCENARIOS / name.partition("/")[0] for name in part.scenarios})
    if tier == "slips":
        words = ("--dist=loadgroup", *words)
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--jobs", type=int, default=jobs)
    options, others = parser.parse_known_args(words)
    return pytest.main([
        *map(str, tiers), "-c", str(SCENARIOS / "pytest.ini"), *["--known"] * (tier == "known"),
        *(["-qq"] if "--list" in others else ["-v", f"-n{options.jobs if options.jobs > 1 else 0}"]), *others])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
