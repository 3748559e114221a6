"""The differences of accepted.toml. Run as a program, it prints the manual's page."""

import re
import textwrap
from pathlib import Path
from typing import NamedTuple

import tomllib

DIFFERENCES = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())["difference"]
PAGE = Path(__file__).resolve().parents[2] / "docs/differences.md"
MARK = "<!-- The rest of this page is printed by tests/conformance/accepted.py. -->\n"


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
    print(PAGE.read_text().partition(MARK)[0] + MARK)
    for entry in DIFFERENCES:
        print(
            textwrap.fill("- " + " ".join(entry["reason"].split()), 120, subsequent_indent="  ", break_on_hyphens=False)
        )
