"""Runs all cases with HAProxy and with Buoy, and gives the cells that differ."""

import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

from accepted import Cell, reason_for

from .balancer import Balancer
from .cases import Case, all_cases
from .scenario import Scenario

Observed = dict[Case, dict[str, str]]

# The cases mostly wait, so they run side by side. This pace keeps them from delaying each other.
STARTS_PER_SECOND = 200

# Each case has a listening socket for each thread. So many fit into the limit of descriptors.
LISTENERS = 12000


def observe(program: list[str], cases: list[Case], threads: int = 1) -> Observed:
    sections = "".join(case.section(number) for number, case in enumerate(cases))
    balancer = Balancer(program, sections, sum(case.act == "stops" for case in cases), threads)
    slowest_first = sorted(enumerate(cases), key=lambda item: item[1].act != "pauses")
    running = {}
    for is_stop in False, True:
        with ThreadPoolExecutor(500) as pool:
            for number, case in slowest_first:
                if (case.act == "stops") == is_stop:
                    running[case] = pool.submit(Scenario(case, number, balancer).run)
                    time.sleep(1 / STARTS_PER_SECOND)
    states = balancer.finish()
    observed = {case: running[case].result() for case in cases}
    for number, case in enumerate(cases):
        observed[case]["logged"] = str(int(len(states[f"c{number}"]) > case.has_earlier_request))
    with open(f"{os.environ['OUT']}/endings-{os.path.basename(program[0])}.txt", "w") as record:
        for n, case in enumerate(cases):
            print(case.row, case.column, *observed[case].values(), " ".join(states[f"c{n}"]), sep="\t", file=record)
    return observed


def differences(case: Case, theirs: dict[str, str], ours: dict[str, str]) -> list[Cell]:
    # A POST that avoids the close on a new connection runs once and gets its response, also where HAProxy loses it.
    avoids_close = case.crosses_close and (ours["client"], ours["runs"]) == ("200 whole", "1")
    parts = [part for part in theirs if theirs[part] != ours[part] and not (avoids_close and part == "runs")]
    return [Cell("endings", case.row, case.column, part, theirs[part], ours[part]) for part in parts]


def compare(haproxy: list[str], buoy: list[str]) -> tuple[str, int, list[Cell]]:
    cases = [c for c in all_cases() if re.search(os.environ.get("ONLY", ""), f"{c.row}, {c.column}")]
    threads = int(os.environ.get("THREADS", 1))
    if threads > 1:
        # An HTTP/2 connection to a server stays with its thread, so a new client does not meet the kept one.
        cases = [case for case in cases if (case.server, case.history) != ("h2", "server kept")]

    # HAProxy keeps one thread: its results must not depend on which of them a client meets.
    theirs = observe(haproxy, cases)
    ours: Observed = {}
    at_once = LISTENERS // threads
    for first in range(0, len(cases), at_once):
        ours |= observe(buoy, cases[first : first + at_once], threads)
    cells = {case: differences(case, theirs[case], ours[case]) for case in cases}

    # HAProxy has races of its own, and either of its results is right. Buoy gets no second run.
    unexplained = [case for case in cases if not all(map(reason_for, cells[case]))]
    if unexplained and not os.environ.get("ONCE"):
        cells |= {case: differences(case, seen, ours[case]) for case, seen in observe(haproxy, unexplained).items()}
    return "endings", sum(map(len, theirs.values())), [cell for found in cells.values() for cell in found]
