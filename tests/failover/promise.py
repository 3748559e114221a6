"""The promise matrix: what clients notice of each event in each configuration, and what `buoy check` predicted."""
import argparse
import dataclasses
import fnmatch
import itertools
import json
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import known
from cluster import Cluster
from configurations import CONFIGURATIONS
from faults import Faults
from known import CELLS
from machines import REPOSITORY, Images, LabError, isolate, now, until, watched
from verdict import EVENTS, HANG, NODE_IS_DEAF, STALL, broken, measure, prediction

RESULTS = REPOSITORY / "out/promise"
# Booting costs CPU time and measuring does not. So the cells of a batch boot together and then measure together,
# their events this many seconds apart.
BATCH, STAGGER = 6, 0.6
# Connections are protected after 200 ms, and a new witness grants nothing for a token's time.
WARM_UP = 3.5
# After an event the cluster may act once more, when the token (3 s) and the consensus (3.6 s) have run out.
AFTERMATH = 8
RECOVERY = 15
VOID_RUNS = 3
ROW = "{:<29} {:>7} {:>9} {:>6} {:>6} {:>7} {:>10}  {}"


class Cell:
    """One run of one cell, on machines of its own."""

    def __init__(self, name, images):
        self.name, self.images, self.cluster, self.error = name, images, None, None
        configuration, event = name.split("/")
        self.configuration, self.event = CONFIGURATIONS[configuration], EVENTS[event]
        if self.configuration.fences and event == "passive-in":
            # A passive node that receives nothing has lost the active one, and switches it off.
            self.event = dataclasses.replace(self.event, kind="crash", predicted_by=NODE_IS_DEAF)

    def attempt(self, step, *arguments):
        try:
            if not self.error:
                getattr(self, step)(*arguments)
        except (LabError, ValueError) as error:
            self.error = str(error)

    def boot(self):
        self.cluster = Cluster(self.images, self.configuration)
        self.cluster.start()

    def prepare(self):
        cluster, faults = self.cluster, Faults(self.cluster)
        if self.configuration.history == "draining":
            # HTTP connections cannot move, so they keep the node draining. They are not part of the figures.
            cluster.start_client(["http"])
            cluster.require_rest()
            cluster.client.open()
            cluster.client.ask("hold")
            before = cluster.active
            faults.move(before, 1)
        cluster.start_client()
        cluster.require_rest()
        if self.configuration.history == "draining":
            cluster.wait(lambda: before.name in cluster.active.run("buoy drain")[1], f"{before.name} drains", 10)
        if self.configuration.history == "returned":
            passive = cluster.next_to(cluster.active)
            faults.powercut(passive, None)
            cluster.wait(lambda: not cluster.sees_all(cluster.active), f"{passive.name} is missed")
            passive.power_on()
            cluster.require_rest()
        self.predicted = prediction(cluster.active.run("buoy check")[1], self.event)

    def play(self, delay):
        cluster, event, faults = self.cluster, self.event, Faults(self.cluster)
        cluster.client.open()
        time.sleep(WARM_UP + delay)
        node = cluster.active if event.node == "active" else cluster.next_to(cluster.active)
        client = cluster.client
        cluster.wait(lambda: client.is_served() and client.ask()["owners"][0] == [cluster.active.number],
                     f"{cluster.active.name} still serves before the event", 5)
        began = now()
        getattr(faults, event.fault)(node, event.seconds)
        time.sleep(max(2, began + (event.seconds or 0) + AFTERMATH - now()))
        until(RECOVERY, cluster.client.is_served)
        self.seen = cluster.client.ask(f"end {HANG + 2}") | {"began": began}
        if faults.refused:
            raise LabError("; ".join(faults.refused))
        if event.fault in ("standby", "move") and any(h[-1][2] == [node.number] for h in self.seen["owners"].values()):
            raise LabError("the floating IP did not move")

    def evaluate(self, stalls):
        self.seen["stalls"] += stalls
        self.figures = measure(self.seen, self.seen["began"], self.configuration.protects)
        terms = self.event, self.predicted, bool(self.configuration.arbiter), bool(self.configuration.slow_because)
        terms += (self.configuration.routed,)
        self.broken = broken(self.figures, *terms)
        # A stall can only harm. So a run counts if it keeps every promise with no allowance for the stall.
        strict = measure(self.seen | {"stalls": []}, self.seen["began"], self.configuration.protects)
        self.is_void = self.figures.stall >= STALL and not strict.wrong_bytes and bool(broken(strict, *terms))

    def close(self, keep_logs):
        if self.cluster:
            if keep_logs:
                self.cluster.save_logs(RESULTS / self.name)
                (RESULTS / self.name / "client.json").write_text(json.dumps(getattr(self, "seen", None)))
            self.cluster.close()

    def row(self, verdict):
        if self.error:
            return f"{self.name:<29} {verdict}"
        f = self.figures
        return ROW.format(
            self.name, f"{f.outage:.2f}", {None: "-", 0: "nothing"}.get(self.predicted, self.predicted), f.failed,
            f"{f.ended}/{f.connections}", f.hanging, f"{f.two_owners:.2f}",
            verdict + (f": {' '.join(self.broken)}" if self.broken else ""))


class Matrix:
    def __init__(self, images, listed, keep_logs, jobs):
        self.images, self.listed, self.keep_logs, self.jobs = images, listed, keep_logs, jobs
        self.rows, self.red, self.runs, self.void_runs = [], [], {}, 0

    def run(self, names):
        queue = [dict(name=name, voids=0, passes=0) for name in names]
        with ThreadPoolExecutor(self.jobs) as pool:
            while batch := self.next_batch(queue):
                del queue[:len(batch)]
                cells = [Cell(each["name"], self.images) for each in batch]
                for step in "boot", "prepare":
                    list(pool.map(lambda cell: cell.attempt(step), cells))
                _, stalls = watched(
                    lambda: list(pool.map(lambda i: cells[i].attempt("play", i * STAGGER), range(len(cells)))))
                for cell in cells:
                    cell.attempt("evaluate", stalls)
                verdicts = [self.judge(cell, each) for cell, each in zip(cells, batch)]
                queue += [each for each, verdict in zip(batch, verdicts) if not verdict]
                list(pool.map(lambda cell, verdict: cell.close(self.keep_logs or verdict == "red"), cells, verdicts))

    def next_batch(self, queue):
        """A cell with several addresses or protocols counts twice: six of them would saturate two CPUs."""
        configurations = [CONFIGURATIONS[each["name"].split("/")[0]] for each in queue]
        loads = itertools.accumulate(min(2, len(c.addresses) * len(c.protocols)) for c in configurations)
        return queue[:max(1, sum(load <= self.jobs for load in loads))]

    def judge(self, cell, tries):
        """"green", "red", or None if the cell must run again."""
        if cell.error:
            verdict = f"ERROR: {cell.error}", False
        elif cell.is_void:
            tries["voids"] += 1
            self.void_runs += 1
            print(cell.row(f"void, the machine stalled for {cell.figures.stall:.2f} s"), flush=True)
            if tries["voids"] <= VOID_RUNS:
                return None
            verdict = "FAILED, the machine stalled in every run", False
        else:
            tries["passes"] += not cell.broken
            if not (verdict := known.judge(self.listed.get(cell.name), cell.broken, tries["passes"])):
                print(cell.row("listed but passed, runs again"), flush=True)
                return None
            self.runs.setdefault(cell.name, []).append(cell.broken)
            with open(RESULTS / "results.jsonl", "a") as file:
                print(json.dumps(dict(cell=cell.name, predicted=cell.predicted, broken=cell.broken,
                                      **dataclasses.asdict(cell.figures))), file=file)
        print(row := cell.row(verdict[0]), flush=True)
        self.rows.append((CELLS.index(cell.name), row))
        self.red += [] if verdict[1] else [row]
        return "green" if verdict[1] else "red"


def main():
    parser = argparse.ArgumentParser(
        "./buoy test --long promise", description=__doc__,
        epilog=f"Configurations: {', '.join(CONFIGURATIONS)}. Events: {', '.join(EVENTS)}.")
    parser.add_argument("--filter", action="append", metavar="CELL",
                        help="a part of CONFIGURATION/EVENT, with * for anything; may be repeated")
    parser.add_argument("--rounds", type=int, default=1, help="how often each cell runs")
    parser.add_argument("--jobs", type=int, default=BATCH, help=f"how many cells run at a time (default: {BATCH})")
    parser.add_argument("--list", action="store_true", help="print the cells and run none")
    parser.add_argument("--logs", action="store_true", help="keep the logs of all cells, not only of those that fail")
    parser.add_argument("--packages", metavar="DIR", help="test the packages in DIR instead of this checkout's")
    options = parser.parse_args()
    if min(options.rounds, options.jobs) < 1:
        parser.error("--rounds, --jobs: expected 1 or more")
    for pattern in options.filter or []:
        if not fnmatch.filter(CELLS, f"*{pattern}*"):
            parser.error(f"no cell's name contains '{pattern}'; --list prints them")
    names = [name for name in CELLS if any(fnmatch.fnmatch(name, f"*{p}*") for p in options.filter or [""])]
    if options.list:
        print("\n".join(names))
        return 0
    listed = known.load()
    isolate(bird="bird2")
    shutil.rmtree(RESULTS, ignore_errors=True)
    RESULTS.mkdir(parents=True)
    began, matrix = now(), Matrix(Images(options.packages), listed, options.logs, options.jobs)
    print(header := ROW.format("cell", "outage", "predicted", "failed", "ended", "hanging", "two owners", "verdict"))
    matrix.run(names * options.rounds)
    (RESULTS / "table.txt").write_text("\n".join([header, *(row for _, row in sorted(matrix.rows)), ""]))
    matrix.red += [f"{name} PASSES in each round, remove it from {known.FILE.name}"
                   for name in known.outdated(listed, matrix.runs)]
    for name in dict.fromkeys(cell.split("/")[0] for cell in names):
        if reason := CONFIGURATIONS[name].slow_because:
            print(f"{name} is held to what buoy check predicts: {reason}")
    failing = sum(map(any, matrix.runs.values()))
    if matrix.red:
        print("--- not as expected", *matrix.red, sep="\n")
    print(f"{failing} of {len(names)} cells break a promise; {matrix.void_runs} void runs; "
          f"{(now() - began) / 60:.1f} min. Table and logs: {RESULTS.relative_to(REPOSITORY)}")
    print(f"{len(matrix.rows) - len(matrix.red)} passed, {len(matrix.red)} failed, 0 skipped")
    return 1 if matrix.red else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (LabError, ValueError) as problem:
        sys.exit(str(problem))
