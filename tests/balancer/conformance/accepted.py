"""The differences of accepted.toml. Run as a program, it prints the manual's page."""

import re
import textwrap
from pathlib import Path
from typing import NamedTuple

import tomllib

DIFFERENCES = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())["difference"]
PAGE = Path(__file__).resolve().parents[3] / "docs/reference/small-differences.md"
MARK = "<!-- The rest of this page is printed by tests/balancer/conformance/accepted.py. -->\n"
TOPICS = {"rules": "Rules and samples", "servers": "Servers and checks",
          "http": "HTTP and time-outs", "process": "Listeners and the process",
          "api": "The runtime API", "logs": "Logs and statistics"}
BROKEN = "the probe broke"


class Cell(NamedTuple):
    table: str
    row: str
    column: str
    part: str
    haproxy: str
    buoy: str


def passes_more(cell: Cell) -> bool:
    """Has a server received a request that HAProxy refused, or sent elsewhere?"""
    theirs, ours = ([r[:4] for r in seen.split(" || ") if r] for seen in (cell.haproxy, cell.buoy))
    return cell.part == "server" and ours != theirs[: len(ours)]


def ends_worse(cell: Cell) -> bool:
    """Has a request run more often than with HAProxy, or is a response, a message or a log line lost?"""
    if not cell.table.startswith("endings"):
        return False
    if cell.part == "client":
        # HAProxy gets that response only by running a POST twice.
        is_second_run = cell.row == "operator shuts sessions: wait" and "POST" in cell.column
        return not is_second_run and "whole" in cell.haproxy and "whole" not in cell.buoy
    if cell.part == "late message" and "client-fin" in cell.column:
        return False  # The file asks for just that.
    return int(cell.buoy) > int(cell.haproxy) if cell.part == "runs" else int(cell.buoy) < int(cell.haproxy)


def reason_for(cell: Cell) -> str | None:
    if cell.column != BROKEN and not passes_more(cell) and not ends_worse(cell):
        for difference in DIFFERENCES:
            if all(re.search(difference[key], getattr(cell, key)) for key in difference.keys() - {"topic", "reason"}):
                return str(difference["reason"])
    return None


if __name__ == "__main__":
    print(PAGE.read_text().partition(MARK)[0] + MARK, end="")
    topic = None
    by_reason = {entry["reason"]: entry for entry in DIFFERENCES}
    for entry in sorted(by_reason.values(), key=lambda entry: list(TOPICS).index(entry["topic"])):
        if topic != (topic := entry["topic"]):
            print(f"\n## {TOPICS[topic]}")
        text = "- " + " ".join(entry["reason"].split())
        print(textwrap.fill(text, 120, subsequent_indent="  ", break_on_hyphens=False))
