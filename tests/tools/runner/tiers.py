"""What each tier runs, and how."""
import functools
import os
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import processes
import program
import skips
import stalls
import summary
import turns
from projects import BALANCER, LAB, ROOT
from report import Result

LONG = ["realtime", "compare", "sweeps", "soak"]
# The tiers that are programs of their own: those of the lab.
SCRIPTS = sorted({"explore", "known", *(tier.name for tier in ROOT.glob("tests/cluster/e2e/[a-z]*") if tier.is_dir())})
SCRIPT_SECONDS = 4 * 3600

# Seconds for a test and for a program.
LIMITS = {"default": (120, 1800), "realtime": (600, 3600), "compare": (600, 3600), "sweeps": (600, 3600),
          "soak": (3600, 6 * 3600)}


def script(tier):
    # Debian's Python has Debian's pytest.
    packages = f"{ROOT}/tests/cluster:{ROOT}/tests/balancer"
    return ["env", f"PYTHONPATH={packages}", "PYTHONDONTWRITEBYTECODE=1", "/usr/bin/python3", "-um", "lab", tier]


@functools.cache
def _first_seed():
    return os.environ.get("BUOY_SEED_FROM") or str(random.randrange(10**6, 10**9))


def jobs(tier, cases):
    """The test programs of a tier, each with its cases."""
    found = []
    for project, listed in cases.items() if tier in LIMITS else []:
        job = program.Job(project.name, project, [], *LIMITS[tier], one_authority=project.name == BALANCER)
        marked = [case for case in listed if case.tier == tier or (tier, case.tier) == ("compare", "reference")]
        if project.name == LAB and tier != "default":
            # A cluster whose client connects every 10 ms takes over half a CPU, and busy CPUs lengthen outages.
            job = replace(job, arguments=("-maxThreads", str(len(os.sched_getaffinity(0)))))
        if tier != "soak":
            found.append(replace(job, cases=marked))
            continue
        seed = {"BUOY_SEED_FROM": _first_seed()}
        # The lab's cross builds fetch packages, so it keeps the machine's network.
        found.append(replace(job, cases=marked, environment={**seed, "BUOY_LONG": "1"}, network=project.name != LAB))
        if project.mentions("SampleFixed", "BUOY_SEED_FROM"):
            found.append(replace(job, title=f"{project.name} (new seeds)", environment=seed,
                                 cases=[case for case in listed if case.tier in ("default", "sweeps")]))
    return [job for job in found if job.cases]


def _run_job(job, calm, options):
    start = time.monotonic()
    if options.limit:
        job = replace(job, test_seconds=options.limit, program_seconds=max(job.program_seconds, 10 * options.limit))
    if calm:
        results = stalls.repeat_void(lambda cases: stalls.watched(lambda: program.run(job, cases)), job.cases)
    else:
        results = program.run(job, job.cases)
    results = [replace(skips.judge(result), job=job.title) for result in results]
    sys.stdout.write(summary.of_job(job.title, results, time.monotonic() - start, options.verbose) + "\n")
    return results


def _run_script(tier):
    try:
        status = subprocess.run(script(tier), timeout=SCRIPT_SECONDS).returncode
        return Result(tier, "failed" if status else "passed", f"it exited with status {status}")
    except subprocess.TimeoutExpired:
        return Result(tier, "failed", f"it did not end within {SCRIPT_SECONDS} s")


def run(tier, cases, options, build=None):
    """`build` makes the native program, beside the tests that do not need it."""
    if options.long:
        print(f"--- {tier}" + (f", repeat with BUOY_SEED_FROM={_first_seed()}" if tier == "soak" else ""))
    with processes.nothing_left():
        if tier in SCRIPTS:
            return [_run_script(tier)]
        planned = jobs(tier, cases)
        calm = tier in ("realtime", "compare") and not options.once
        if not processes.can_isolate():
            print("no network namespace can be made: one test program at a time")
        places = options.jobs if processes.can_isolate() and not calm else 1
        run_job = functools.partial(_run_job, calm=calm, options=options)
        # The pool waits for its threads, so after an interruption the build must be ended first.
        with ThreadPoolExecutor(places) as pool, processes.nothing_left():
            try:
                results = turns.run(pool, places, [job for job in planned if job.network], run_job, build)
                # A job on the machine's own network runs when the others have ended.
                results += turns.run(pool, places, [job for job in planned if not job.network], run_job)
            except BaseException:
                program.interrupted.set()
                raise
        return results
