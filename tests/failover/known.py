"""The list of known failures, and what it makes of a result."""
from collections import namedtuple

from configurations import CONFIGURATIONS
from machines import HERE
from verdict import EVENTS, PROMISES

FILE = HERE / "known-failures.txt"
CELLS = [f"{configuration}/{event}" for configuration in CONFIGURATIONS for event in EVENTS]
# A listed cell counts as passing only after so many passes in a row, since timing can hide a fault in one run.
PASSES = 3
# One that is listed as failing only sometimes needs so many, which takes --rounds.
RARE_PASSES = 20
Entry = namedtuple("Entry", "always promises")


def parse(text):
    entries = {}
    for number, line in enumerate(text.splitlines(), 1):
        if not (words := line.partition("#")[0].split()):
            continue
        name, how_often, *promises = *words, *[None] * (3 - len(words))
        for is_wrong, expected in [
                (name not in CELLS or name in entries, "a cell that is not listed yet"),
                (how_often not in ("always", "sometimes"), "'always' or 'sometimes' after the cell"),
                (not set(promises) <= set(PROMISES), f"one or more of {', '.join(PROMISES)}")]:
            if is_wrong:
                raise ValueError(f"{FILE.name}:{number}: expected {expected}; found '{line}'")
        entries[name] = Entry(how_often == "always", set(promises))
    return entries


def load():
    return parse(FILE.read_text())


def outdated(entries, runs):
    """The cells listed as "sometimes" that never failed in enough runs. `runs`: for each cell, what each run broke."""
    return [name for name, broken in runs.items()
            if name in entries and not entries[name].always and len(broken) >= RARE_PASSES and not any(broken)]


def judge(entry, broken, passes):
    """
    The verdict and whether it is green; None if the cell must run again.
    `passes` counts the runs without a broken promise, this one included.
    """
    if broken:
        return ("known", True) if entry and set(broken) <= entry.promises else ("FAILED", False)
    if entry and entry.always:
        return None if passes < PASSES else (f"PASSES, remove it from {FILE.name}", False)
    return ("passed this time" if entry else "ok"), True
