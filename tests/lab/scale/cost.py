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


class Side:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.result = cluster, load.Result()
        self.micros: list[float] = []

    def run(self, traffic: Traffic, seconds: float) -> None:
        """Counts once as many connections end as begin."""
        requests = self.cluster.request(traffic)
        time.sleep(0.3 + traffic.lasts)
        before, began = cpu_seconds(self.cluster.nodes), time.monotonic()
        time.sleep(seconds)
        used = cpu_seconds(self.cluster.nodes) - before
        self.micros.append(1e6 * used / (time.monotonic() - began) / traffic.per_second)
        result = load.finish(requests)
        self.result = load.Result(self.result.seconds + result.seconds, self.result.failed + result.failed)

    def line(self, rival: "Side") -> str:
        ratios, times = [a / b for a, b in zip(self.micros, rival.micros)], sorted(self.result.seconds) or [0]
        return (f"{statistics.median(self.micros):8.1f} {statistics.median(ratios):6.2f} "
                f"({min(ratios):5.2f} to {max(ratios):5.2f}) {1000 * times[len(times) * 999 // 1000]:9.1f} "
                f"{megabytes(self.cluster.nodes):5.0f} {len(self.result.failed):7}")


def at_rest(cluster: Cluster, seconds: float = 10) -> str:
    before = wake_ups(cluster.active)
    share = share_of_core([cluster.active], seconds)
    return (f"{share:.2%} of a core, {(wake_ups(cluster.active) - before) / seconds:.0f} wake-ups/s, "
            f"{own_megabytes(cluster.active):.0f} MB")


def measure(programs: dict[str, Path], rounds: int, seconds: float, only: str) -> None:
    site = Site()
    clusters = {"HAProxy": Cluster(site, stack.Keepalived())}
    clusters |= {name: Cluster(site, stack.Stack(program)) for name, program in programs.items()}
    # Threads that only the start has needed end after 20 s.
    time.sleep(30)
    for name, line in zip(clusters, each(at_rest, clusters.values())):
        print(f"the active node at rest, {name}: {line}")
    print(f"{'':44}CPU, us  ratio (of the rounds)  p99.9, ms    MB  failed")
    for title in (title for title in ROWS if only in title):
        sides = [Side(cluster) for cluster in clusters.values()]
        for number in range(rounds):
            for side in sides[::-1] if number % 2 else sides:
                side.run(ROWS[title], seconds)
        for name, side in zip(clusters, sides):
            print(f"{title:34} {name:8}{side.line(sides[0])}", flush=True)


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
