"""Tells a failure from a void run, during which the machine stalled. As a program it watches one CPU."""
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import replace

WAKE_SECONDS = 0.01
LATE_SECONDS = 0.1
REPEATS = 3


def watched(action):
    """What the action returns, and start and end of each stall of a CPU meanwhile."""
    with tempfile.TemporaryFile("a+") as log:
        watchers = [subprocess.Popen([sys.executable, "-B", __file__, str(cpu), str(os.getpid())], stdout=log)
                    for cpu in os.sched_getaffinity(0)]
        try:
            returned = action()
        finally:
            for watcher in watchers:
                watcher.kill()
                watcher.wait()
        log.seek(0)
        return returned, [tuple(map(float, line.split())) for line in log]


def _longest(result, stalls):
    """Seconds of the longest stall while the test ran. No stall excuses a crash or a hang."""
    return max((end - start for start, end in stalls
                if result.span and start < result.span[1] and end > result.span[0]), default=0)


def repeat_void(run, cases):
    """Calls run(cases) for results and stalls. A case whose failures all met a stall is void, and is run again."""
    results = []
    for repeat in range(REPEATS + 1):
        latest, seen = run(cases)
        failures = [result for result in latest if result.status == "failed"]
        void = {f.case for f in failures} - {f.case for f in failures if not _longest(f, seen)}
        for result in latest:
            note = f"a CPU stalled for {_longest(result, seen) * 1000:.0f} ms"
            if result.case not in void:
                results.append(result)
            elif repeat == REPEATS:
                results.append(result if result.status != "failed" else replace(
                    result, message=f"void {REPEATS + 1} times; the last time {note}\n{result.message}"))
            elif result.status == "failed":
                results.append(replace(result, status="void", message=f"{note}\n{result.message}"))
        cases = [case for case in cases if case in void]
        if not cases:
            break
    return results


def _watch(cpu, runner):
    os.sched_setaffinity(0, {cpu})
    woke = time.monotonic()
    while os.getppid() == runner:
        due = woke + WAKE_SECONDS
        time.sleep(WAKE_SECONDS)
        woke = time.monotonic()
        if woke - due >= LATE_SECONDS:
            os.write(1, f"{due} {woke}\n".encode())


if __name__ == "__main__":
    _watch(*map(int, sys.argv[1:]))
