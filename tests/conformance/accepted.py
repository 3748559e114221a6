"""The differences of accepted.toml. Run as a program, it prints the manual's page."""

import re
import textwrap
from pathlib import Path
from typing import NamedTuple

import tomllib

DIFFERENCES = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())["difference"]
INTRODUCTION = """# Differences from HAProxy 3.2

[The conformance tables](testing.md#conformance-tables) send the same input through Buoy and HAProxy 3.2.26. These are
all the differences that they show. [HAProxy 3.2](haproxy-3.2.md#differences) has those outside the tables.
Where a sample differs, a rule on it can decide differently. This page is printed from
`tests/conformance/accepted.toml`.
"""


class Cell(NamedTuple):
    table: str
    row: str
    column: str
    part: str
    haproxy: str
    buoy: str


def passes_more(cell):
    """Has a server received a request that HAProxy refused, or sent elsewhere?"""
    theirs, ours = ([r[:4] for r in seen.split(" || ") if r] for seen in (cell.haproxy, cell.buoy))
    return cell.part == "server" and ours != theirs[: len(ours)]


def reason_for(cell):
    if not passes_more(cell):
        for difference in DIFFERENCES:
            if all(re.search(pattern, getattr(cell, key)) for key, pattern in difference.items() if key != "reason"):
                return difference["reason"]
    return None


if __name__ == "__main__":
    print(INTRODUCTION)
    for entry in DIFFERENCES:
        print(
            textwrap.fill("- " + " ".join(entry["reason"].split()), 120, subsequent_indent="  ", break_on_hyphens=False)
        )
