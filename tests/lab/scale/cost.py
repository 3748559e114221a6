"""
The CPU time of a whole pair, both daemons and both balancers, beside two HAProxy 3.2 with keepalived. They get the
same traffic by turns. Needs root and a quiet machine.
"""
import argparse
import os
import statistics
import sys
import time
from pathlib import Path

from .. import stack
from ..figures import record
from ..sandbox import Sandbox
from ..system import PROGRAM, Failure, each
from . import load
from .load import Traffic
from .site import HTTP, TCP, Cluster, Site, cpu_seconds, megabytes, own_megabytes, share_of_core, wake_ups

ROWS = {
    "HTTP, keep-alive, 5000 requests/s": Traffic(HTTP, 5000, keeps_alive=True),
    "HTTP, 1000 connections/s": Traffic(HTTP, 1000),
    "TCP, 1500 short connections/s": Traffic(TCP, 1500),
    "TCP, 300 short connections/s": Traffic(TCP, 300),
    "TCP, 300 connections/s, up to 1 s": Traffic(TCP, 300, lasts=1),
    "TCP, 30 connections/s, up to 1 s": Traffic(TCP, 30, lasts=1),
}
# The rows of README's table.
HEADLINES = {title for title, traffic in ROWS.items() if traffic.per_second in (5000, 1500, 30)}
COLUMNS = {"HAProxy": "HAProxy with keepalived"}


class Side:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.result = cluster, load.Result()
        self.micros: list[float] = []
        self.megabytes: list[float] = []

    def run(self, traffic: Traffic, seconds: float) -> None:
        """Counts once as many connections end as begin."""
        requests = self.cluster.request(traffic)
        time.sleep(0.3 + traffic.lasts)
        before, began = cpu_seconds(self.cluster.nodes), time.monotonic()
        time.sleep(seconds)
        used = cpu_seconds(self.cluster.nodes) - before
        self.micros.append(1e6 * used / (time.monotonic() - began) / traffic.per_second)
        self.megabytes.append(megabytes(self.cluster.nodes))
        result = load.finish(requests)
        self.result = load.Result(self.result.seconds + result.seconds, self.result.failed + result.failed)

    def ratios(self, rival: "Side") -> list[float]:
        return [a / b for a, b in zip(self.micros, rival.micros)]

    def slowest_ms(self) -> float:
        times = sorted(self.result.seconds) or [0]
        return 1000 * times[len(times) * 999 // 1000]

    def line(self, rival: "Side") -> str:
        ratios = self.ratios(rival)
        return (f"{statistics.median(self.micros):8.1f} {statistics.median(ratios):6.2f} "
                f"({min(ratios):5.2f} to {max(ratios):5.2f}) {self.slowest_ms():9.1f} "
                f"{megabytes(self.cluster.nodes):5.0f} {len(self.result.failed):7}")


def at_rest(cluster: Cluster, seconds: float = 5) -> dict[str, float]:
    before = wake_ups(cluster.active)
    return {"% of a core": 100 * share_of_core([cluster.active], seconds),
            "wake-ups a second": (wake_ups(cluster.active) - before) / seconds,
            "own memory, MB": own_megabytes(cluster.active)}


def measure_rest(clusters: dict[str, Cluster], rounds: int) -> None:
    for name, found in zip(clusters, each(lambda c: [at_rest(c) for _ in range(rounds)], clusters.values())):
        for what in found[0]:
            row, values = f"the active node at rest, {what}", [one[what] for one in found]
            print(f"{row}, {name}: {statistics.median(values):.2f}")
            for table in ["rest"] + ["cost"] * what.startswith("%"):
                record(table, row, COLUMNS.get(name, name), values)


def record_row(title: str, rival: Side, ours: Side) -> None:
    record("pair", title, "CPU time", ours.ratios(rival))
    record("pair", title, "p99.9", [ours.slowest_ms() / rival.slowest_ms()])
    record("pair", title, "failed requests", [len(ours.result.failed)])
    for column, side in (COLUMNS["HAProxy"], rival), ("Buoy", ours):
        if title in HEADLINES:
            record("cost", f"{title}, % of a core", column, [us * ROWS[title].per_second / 1e4 for us in side.micros])
        if title == [*ROWS][-1]:
            for table in "rest", "cost":
                record(table, "both nodes after that load, MB", column, side.megabytes)


def measure(programs: dict[str, Path], rounds: int, seconds: float, only: str) -> None:
    site = Site()
    clusters = {"HAProxy": Cluster(site, stack.Keepalived())}
    clusters |= {name: Cluster(site, stack.Stack(program)) for name, program in programs.items()}
    # Threads that only the start has needed end after 20 s.
    time.sleep(30)
    measure_rest(clusters, rounds)
    print(f"{'':44}CPU, us  ratio (of the rounds)  p99.9, ms    MB  failed")
    for title in (title for title in ROWS if only in title):
        sides = [Side(cluster) for cluster in clusters.values()]
        for number in range(rounds):
            for side in sides[::-1] if number % 2 else sides:
                side.run(ROWS[title], seconds)
        for name, side in zip(clusters, sides):
            print(f"{title:34} {name:8}{side.line(sides[0])}", flush=True)
        record_row(title, *sides[:2])


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench pair", description=__doc__)
    parser.add_argument("-r", "--rounds", type=int, default=5)
    parser.add_argument("-s", "--seconds", type=float, default=2, help="of each round")
    parser.add_argument("--only", default="", metavar="TEXT", help="the rows whose title has this")
    parser.add_argument("--before", type=Path, metavar="PROGRAM", help="another build of Buoy, as a third pair")
    options = parser.parse_args()
    if os.geteuid() or options.rounds < 1 or not any(options.only in title for title in ROWS):
        parser.error(f"it needs root, at least one round, and one of these rows: {'; '.join(ROWS)}")
    programs = {"Buoy": PROGRAM} | ({"before": options.before.resolve()} if options.before else {})
    try:
        Sandbox(lambda: measure(programs, options.rounds, options.seconds, options.only), 3600).result()
    except Failure as failure:
        sys.exit(f"bench pair: {failure}")


if __name__ == "__main__":
    main()
