"""Runs all cases with HAProxy and with Buoy, and gives the cells that differ."""

import contextlib
import os
import re
import socket
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from accepted import BROKEN, Cell

from .cases import LIMIT, Case, all_cases
from .traffic import PATIENCE, Site

FIRST_PORT, WAITING, GAP = 12000, 8, 0.05

# What HAProxy must show. Otherwise the case has not reached its limit, and proves nothing.
RIGHT = {"served": "all", "beyond the limit": "0", "checks": "arrive", "order": "of arrival", "whole": "all"}


def until(condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.01)
    return True


def number(api: str, command: str, pattern: str) -> int | None:
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as s:
        s.settimeout(PATIENCE)
        s.connect(api)
        s.sendall(command.encode() + b"\n")
        found = re.search(pattern, s.makefile().read())
        return int(found[1]) if found else None
    return None


def maxconn(api: str) -> int | None:
    return number(api, "show info", r"\nMaxconn: (\d+)")


def queued(api: str) -> int | None:
    return number(api, "show stat", r"\nl,BACKEND,(\d+)")


def fill(case: Case, site: Site, limit: int, api: str) -> dict[str, str]:
    if case.transfer == "slow":
        # These leave idle connections on all threads.
        for _ in range(3 * LIMIT):
            (earlier := site.begin("slow")).released.set()
            if not earlier.ended.wait(PATIENCE) or not earlier.is_whole:
                return {"served": "not even one at a time"}
    holders = []
    for count in range(limit):
        holders.append(request := site.begin(case.transfer))
        if not request.settled.wait(PATIENCE) or request.ended.is_set():
            return {"served": f"{count} of {limit}"}

    # Only a backend tells who waits, so they arrive at intervals.
    before, checks, waiting = len(site.arrivals), site.checks, []
    for _ in range(WAITING):
        waiting.append(site.begin(case.transfer))
        time.sleep(GAP)
        if case.kind == "server maxconn":
            until(lambda: queued(api) == len(waiting))
    seen = {"served": "all", "checks": "arrive" if until(lambda: site.checks >= checks + 2) else "fail"}
    seen["beyond the limit"] = str(len(site.arrivals) - before)
    for count, holder in enumerate(holders[:WAITING], 1):
        holder.released.set()
        until(lambda: len(site.arrivals) >= before + count or any(r.ended.is_set() for r in waiting))

    # On a busy machine a thread may see its client only after the next one has arrived.
    order = [waiting.index(request) for request in site.arrivals[before:]]
    is_in_order = len(order) == WAITING and all(abs(came - turn) <= 1 for turn, came in enumerate(order))
    seen["order"] = "of arrival" if is_in_order else str(order)
    for request in holders + waiting:
        request.released.set()
    until(lambda: all(request.ended.is_set() for request in holders + waiting))
    broken = sum(not request.is_whole for request in holders + waiting)
    return seen | {"whole": f"all but {broken}" if broken else "all"}


def observe(program: list[str], case: Case, port: int) -> dict[str, str]:
    api, file, log = os.path.abspath(f"limits-{port}"), Path(f"limits-{port}.cfg"), Path(f"limits-{port}.log")
    file.write_text(case.file(port, api))
    with log.open("w") as output, contextlib.closing(Site(port)) as site:
        process = subprocess.Popen([*case.prefix, *program, "-db", "-f", file], stdout=output, stderr=output)
        try:
            until(lambda: process.poll() is not None or maxconn(api))
            if not (most := maxconn(api)):
                return {"served": "it does not start: " + log.read_text()[-200:]}
            return fill(case, site, most if case.kind == "automatic maxconn" else LIMIT, api)
        finally:
            process.kill()
            process.wait()


def compare(haproxy: list[str], buoy: list[str]) -> tuple[str, int, list[Cell]]:
    cases = [case for case in all_cases() if re.search(os.environ.get("ONLY", ""), f"{case.kind}, {case.column}")]
    if os.environ.get("SAMPLE"):
        # Each kind still meets each transfer and each number of threads, but not each pair of these.
        cases = [case for n, case in enumerate(cases) if n % 4 in (1, 2)]
    with ThreadPoolExecutor(3) as pool:
        runs = {
            case: [pool.submit(observe, p, case, FIRST_PORT + 4 * n + 2 * i) for i, p in enumerate((haproxy, buoy))]
            for n, case in enumerate(cases)
        }
    cells = []
    for case, (first, second) in runs.items():
        theirs, ours = first.result(), second.result()
        if theirs != RIGHT:
            cells.append(Cell("limits", f"{case.kind}, {case.column}", BROKEN, "", str(theirs), str(ours)))
        else:
            cells += [Cell("limits", case.kind, case.column, p, RIGHT[p], ours[p]) for p in ours if ours[p] != RIGHT[p]]
    return "limits", len(RIGHT) * len(cases), cells
