"""
The CPU time and the slowest responses of a whole pair, beside two HAProxy 3.2 with keepalived. A second such rival
gives the noise. Needs root and a quiet machine.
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
from ..system import PROGRAM, Failure
from . import load
from .load import Traffic
from .site import HTTP, TCP, Cluster, Site, cpu_seconds, megabytes, own_megabytes, wake_ups

ROWS = {
    "HTTP, keep-alive, 5000 requests/s": Traffic(HTTP, 5000, keeps_alive=True),
    "HTTP, 1000 connections/s": Traffic(HTTP, 1000),
    "TCP, 1500 short connections/s": Traffic(TCP, 1500),
    "TCP, 300 short connections/s": Traffic(TCP, 300),
    "TCP, 300 connections/s, up to 1 s": Traffic(TCP, 300, lasts=1),
    "TCP, 30 connections/s, up to 1 s": Traffic(TCP, 30, lasts=1),
    "TCP, 1000 watches, 500 events/s": Traffic(TCP, 500, keeps_alive=True, watches=1000),
}
RIVAL, NOISE, PLAIN, PROTECTED, SLOW_RIVAL = "HAProxy with keepalived", "noise", "Buoy", "protected", "advert_int 1"
# The rows of README's table, by their rates.
HEADLINES = {5000: PLAIN, 1500: PLAIN, 30: PROTECTED, 500: PLAIN}
# In a shorter time, one pause of 10 ms would decide p99.9.
TAIL_SECONDS = 60


def at_once(traffic: Traffic) -> int:
    """So many pairs get their load together. One by one, a row at a low rate would take seven minutes."""
    return 1 if traffic.per_second >= 1000 else 2 if traffic.per_second >= 100 else 8


def one_in(traffic: Traffic) -> int:
    """The tail is p99.9, and p99 at low rates."""
    return 100 if traffic.per_second < 100 else 1000


class Side:
    def __init__(self, name: str, cluster: Cluster) -> None:
        self.name, self.cluster, self.result = name, cluster, load.Result()
        self.percents: list[float] = []

    def cpu_seconds(self, is_pair: bool = True) -> float:
        return cpu_seconds(self.cluster.nodes if is_pair else [self.cluster.active], self.name != SLOW_RIVAL)

    def ratios(self, rival: "Side") -> list[float]:
        return [a / b for a, b in zip(self.percents, rival.percents)]

    def slowest_ms(self, part: int) -> float:
        times = sorted(self.result.seconds, reverse=True) or [0]
        return 1000 * times[len(times) // part]


def count_cpu(sides: list[Side], seconds: float, is_pair: bool = True) -> None:
    before, began = [side.cpu_seconds(is_pair) for side in sides], time.monotonic()
    time.sleep(seconds)
    elapsed = time.monotonic() - began
    for side, earlier in zip(sides, before):
        side.percents.append(100 * (side.cpu_seconds(is_pair) - earlier) / elapsed)


def run(sides: list[Side], traffic: Traffic, seconds: float) -> None:
    """Counts once as many connections end as begin, and the watches are protected."""
    clients, warm_up = [side.cluster.request(traffic) for side in sides], 4 if traffic.watches else 0.3 + traffic.lasts
    time.sleep(warm_up)
    count_cpu(sides, seconds)
    first, count = round(warm_up * traffic.per_second), round(seconds * traffic.per_second)
    time.sleep(0.1)
    for side, result in zip(sides, map(load.finish, clients)):
        side.result.seconds += result.seconds[first:first + count]
        side.result.failed += result.failed


def measure_rest(sides: list[Side], rounds: int, seconds: float = 6) -> None:
    found: dict[tuple[str, str], list[float]] = {}
    for _ in range(rounds):
        before = [wake_ups(side.cluster.active) for side in sides]
        count_cpu(sides, seconds, is_pair=False)
        for side, earlier in zip(sides, before):
            for what, value in {"% of a core": side.percents[-1], "own memory, MB": own_megabytes(side.cluster.active),
                                "wake-ups a second": (wake_ups(side.cluster.active) - earlier) / seconds}.items():
                found.setdefault((f"the active node at rest, {what}", side.name), []).append(value)
    for (row, name), values in found.items():
        print(f"{row}, {name}: {statistics.median(values):.2f}")
        if name in (RIVAL, PROTECTED):
            record("rest", row, RIVAL if name == RIVAL else PLAIN, values)


def report(title: str, sides: dict[str, Side]) -> None:
    traffic, rival, part = ROWS[title], sides[RIVAL], one_in(ROWS[title])
    print(f"{title:34} % of a core  ratio (of the rounds)  p50, ms  tail, ms  ratio  beyond    MB  failed")
    for name, side in sides.items():
        ratios, tail = side.ratios(rival), side.slowest_ms(part) / rival.slowest_ms(part)
        print(f"  {name:32} {statistics.median(side.percents):11.1f} {statistics.median(ratios):6.2f} "
              f"({min(ratios):5.2f} to {max(ratios):4.2f}) {side.slowest_ms(2):8.2f} {side.slowest_ms(part):9.2f} "
              f"{tail:6.2f} {len(side.result.seconds) // part:7} {megabytes(side.cluster.nodes):5.0f} "
              f"{len(side.result.failed):7}", flush=True)
        if name not in (PLAIN, PROTECTED):
            continue
        row = title + ("" if traffic.port == HTTP else ", protected" if name == PROTECTED else ", unprotected")
        for column, values in {"CPU time": ratios, "its noise": sides[NOISE].ratios(rival), "tail": [tail],
                               "the tail's noise": [sides[NOISE].slowest_ms(part) / rival.slowest_ms(part)],
                               "failed requests": [float(len(side.result.failed))]}.items():
            record("pair", row, column, values)
        for column, shown in ((RIVAL, rival), (PLAIN, side)) if HEADLINES.get(traffic.per_second) == name else ():
            record("cost", f"{row}, % of a core", column, shown.percents)
            if traffic.watches:
                record("rest", "both nodes after that load, MB", column, [megabytes(shown.cluster.nodes)])


def measure(options: argparse.Namespace) -> None:
    site, fair = Site(), (stack.Keepalived(), "version 3\nadvert_int 0.1")
    setups = {RIVAL: fair, NOISE: fair, PLAIN: (stack.Stack(PROGRAM), "protection=off"),
              PROTECTED: (stack.Stack(PROGRAM), "protection=auto")}
    if options.before:
        setups["before"] = stack.Stack(options.before.resolve()), "protection=off"
    if options.default_timers:
        setups[SLOW_RIVAL] = stack.Keepalived(), ""
    clusters = {name: Cluster(site, software, settings=settings) for name, (software, settings) in setups.items()}
    # Threads that only the start has needed end after 20 s.
    time.sleep(20)
    if not options.only:
        measure_rest([Side(*item) for item in clusters.items()], options.rounds)
    for title, traffic in ROWS.items():
        if not any(text in title for text in options.only or [""]):
            continue
        sides = [Side(*item) for item in clusters.items() if item[0] != PROTECTED or traffic.port == TCP]
        seconds = options.seconds or max(TAIL_SECONDS, 30 * one_in(traffic) / traffic.per_second) / options.rounds
        size = 1 if options.by_turns else at_once(traffic)
        groups = [sides[first:first + size] for first in range(0, len(sides), size)]
        for number in range(options.rounds):
            for group in groups[::-1] if number % 2 else groups:
                run(group, traffic, seconds)
        report(title, {side.name: side for side in sides})


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench pair", description=__doc__)
    parser.add_argument("-r", "--rounds", type=int, default=5)
    parser.add_argument("-s", "--seconds", type=float, help="of each round (default: 60 s or more in all rounds)")
    parser.add_argument("--only", action="append", default=[], metavar="TEXT", help="the rows whose title has this")
    parser.add_argument("--before", type=Path, metavar="PROGRAM", help="adds another build of Buoy, unprotected")
    parser.add_argument("--default-timers", action="store_true",
                        help="adds a rival with keepalived's default timers, whose check script is not counted")
    parser.add_argument("--by-turns", action="store_true", help="the pairs take turns also at low rates")
    options = parser.parse_args()
    if os.geteuid() or options.rounds < 1 or not all(any(text in title for title in ROWS) for text in options.only):
        parser.error(f"it needs root, at least one round, and one of these rows: {'; '.join(ROWS)}")
    try:
        Sandbox(lambda: measure(options), 3600).result()
    except Failure as failure:
        sys.exit(f"bench pair: {failure}")


if __name__ == "__main__":
    main()
