"""What `./buoy test --long TIER` runs: the explorer, or pytest on tests/e2e/TIER. Other arguments go to pytest."""
import argparse
import sys

import pytest

from .system import REPOSITORY

SCENARIOS = REPOSITORY / "tests/e2e"
# Scenarios side by side, where they bear it.
JOBS = {"serving": 6, "known": 6, "network": 4, "switch": 4, "promise": 6, "manual": 2}


def main(tier: str, *words: str) -> int:
    if tier == "explore":
        from .explore import search
        return search.main(words)
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--jobs", type=int, default=JOBS.get(tier, 1))
    options, others = parser.parse_known_args(words)
    tiers = sorted(SCENARIOS.glob("[a-z]*/")) if tier == "known" else [SCENARIOS / tier]
    return pytest.main([
        *map(str, tiers), "-c", str(SCENARIOS / "pytest.ini"), *["--known"] * (tier == "known"),
        *(["-qq"] if "--list" in others else ["-v", f"-n{options.jobs if options.jobs > 1 else 0}"]), *others])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
