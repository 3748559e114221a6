"""What a case gets, and how its results are printed and recorded."""
import statistics
import tempfile
from pathlib import Path
from typing import NamedTuple

from lab.figures import cell, record
from lab.system import WORK, certificate

OURS, BEFORE, RIVAL = "Buoy", "last release", "rival"
# figures.md has this row in the table of the large configurations.
START = "a start with 10,000 servers, CPU ms"
# By program, the value of each round.
Values = dict[str, list[float]]


class Row(NamedTuple):
    title: str
    values: Values
    has_ratios: bool = True


class Setup:
    """It is made inside the case's sandbox."""

    def __init__(self, programs: dict[str, Path], rounds: int) -> None:
        self.programs, self.rounds = programs, rounds
        self.directory = Path(tempfile.mkdtemp(dir=WORK))
        (self.directory / "site.pem").write_text(certificate("site.test"))


def ratios(values: list[float], others: list[float]) -> list[float]:
    return [value / other for value, other in zip(values, others)]


def report(row: Row) -> None:
    """The last release is only printed, because figures.md has today's figures."""
    cells = {name: list(map(float, row.values[name])) for name in (OURS, BEFORE, RIVAL) if name in row.values}
    for other in BEFORE, RIVAL:
        if row.has_ratios and statistics.median(cells[OURS]) and all(cells.get(other, [0])):
            cells[f"to {other}"] = ratios(cells[OURS], cells[other])
    for column, values in cells.items():
        if BEFORE not in column and row.title != START:
            record("costs", row.title, column, values)
    print(f"{row.title}\n    {'; '.join(f'{column} {cell(values)}' for column, values in cells.items())}", flush=True)
