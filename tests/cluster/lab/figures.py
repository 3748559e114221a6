"""
Runs benchmarks and writes their tables into docs/dev/figures.md. All of them take about 75 minutes, and need root and a
machine that does nothing else.
"""
import argparse
import os
import re
import statistics
import subprocess
import sys
from collections.abc import Iterable
from typing import NamedTuple

from .system import PROGRAM, REPOSITORY

PAGES = [REPOSITORY / "docs/dev/figures.md"]
BLOCK = re.compile(r"(?s)(<!-- bench: (\S+) -->\n).*?(<!-- end -->)")
Table = dict[str, dict[str, list[float]]]


class Benchmark(NamedTuple):
    """The arguments of bench/run.sh, and how the balancer runs. The methods in figures.md describe these."""
    arguments: str
    threads: str = "1 thread"

    def title(self, version: str) -> str:
        return ", ".join(filter(None, [f"version {version}", self.threads]))


ALL_CORES = f"{len(os.sched_getaffinity(0))} threads"
BENCHMARKS = {
    "outages": Benchmark("outages", ALL_CORES),
    "chart": Benchmark("chart", ALL_CORES),
    "pair": Benchmark("pair", threads=ALL_CORES),
    "site": Benchmark("site --table site"),
    "site-lasting": Benchmark("site --lasting"),
    "site-threads": Benchmark("site --table site-threads -w empty,site -r 5 -t 16", threads="16 threads"),
    "table": Benchmark("table", threads="1 and 2 threads"),
    "large": Benchmark("large", "2 threads"),
    "costs": Benchmark("costs", "2 threads"),
    "control": Benchmark("control"),
    "splice-cost": Benchmark("splice-cost --seconds 1"),
    "extensions": Benchmark("extensions"),
    "http3": Benchmark("http3"),
    "udp": Benchmark("udp"),
    "scheduler": Benchmark("scheduler 4,50,stopped 16,100,stopped", threads=""),
    "ring": Benchmark("ring --nodes 2,5 --sizes 100,64000 --seconds 0.6", threads=""),
    "ring-crash": Benchmark("ring-crash -n 2 -t 3000", threads="")}


def record(table: str, row: str, column: str, rounds: Iterable[float]) -> None:
    """One cell; no rounds if it had errors. FigureLog.cs and bench/scheduler.sh write the same lines."""
    if path := os.environ.get("BUOY_FIGURES"):
        with open(path, "a") as file:
            print(table, row, column, *rounds, sep="\t", file=file)


def parse(records: str) -> dict[str, Table]:
    tables: dict[str, Table] = {}
    for table, row, column, *rounds in (line.split("\t") for line in records.splitlines()):
        tables.setdefault(table, {}).setdefault(row, {}).setdefault(column, []).extend(map(float, rounds))
    return tables


def cell(rounds: list[float]) -> str:
    if not rounds:
        return "errors"
    median = statistics.median(rounds)
    digits = 2 if median < 10 and not all(value.is_integer() for value in rounds) else 0
    middle, lowest, highest = (f"{value:.{digits}f}" for value in (median, min(rounds), max(rounds)))
    return middle if lowest == highest else f"{middle} ({lowest}–{highest})"


def markdown(table: Table, version: str) -> str:
    columns = list(dict.fromkeys(column for cells in table.values() for column in cells))
    rounds = max(len(values) for cells in table.values() for values in cells.values())
    rows = [[f"{version}, {rounds} rounds", *columns], ["---"] * (1 + len(columns)),
            *([row, *(cell(cells[c]) if c in cells else "–" for c in columns)] for row, cells in table.items())]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def rewrite(pages: list[str], records: str, version: str) -> list[str]:
    """Tables without records stay as they are."""
    if not (tables := parse(records)):
        raise ValueError("it has no results; is the program to compare with installed?")
    if missing := set(tables) - {block[2] for page in pages for block in BLOCK.finditer(page)}:
        raise ValueError(f"no page has '<!-- bench: {min(missing)} -->'")
    return [BLOCK.sub(lambda b: f"{b[1]}\n{markdown(tables[b[2]], version)}\n{b[3]}" if b[2] in tables else b[0], page)
            for page in pages]


def update(name: str, version: str) -> None:
    records = REPOSITORY / f"out/figures/{name}.tsv"
    records.parent.mkdir(parents=True, exist_ok=True)
    records.write_text("")
    benchmark = BENCHMARKS[name]
    subprocess.run(["bash", REPOSITORY / "bench/run.sh", *benchmark.arguments.split()], check=True,
                   env=os.environ | {"BUOY_FIGURES": str(records)})
    texts = rewrite([page.read_text() for page in PAGES], records.read_text(), benchmark.title(version))
    for page, text in zip(PAGES, texts):
        page.write_text(text)


def main() -> int:
    parser = argparse.ArgumentParser("./buoy bench figures", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"only these of: {', '.join(BENCHMARKS)}")
    if unknown := set(names := parser.parse_args().names) - set(BENCHMARKS):
        parser.error(f"found '{min(unknown)}', expected one of: {', '.join(BENCHMARKS)}")
    if subprocess.run([REPOSITORY / "tests/tools/haproxy-3.4.sh", "-v"], capture_output=True).returncode:
        parser.error("the tables compare with HAProxy 3.2 and 3.4, which tests/originals.sh installs")
    version = re.findall(r"\d+\.\d+\.\d+", subprocess.check_output([PROGRAM, "--version"], text=True))[0]
    failures = []
    for name in names or BENCHMARKS:
        print(f"== {name}", flush=True)
        try:
            update(name, version)
        except (subprocess.CalledProcessError, ValueError) as error:
            failures.append(f"bench figures: the tables of '{name}' are unchanged: {error}\n")
    sys.stderr.writelines(failures)
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
