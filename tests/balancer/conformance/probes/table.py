"""Runs each probe with HAProxy and with Buoy, and gives the observations that differ."""

import importlib
import json
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from accepted import BROKEN, Cell, reason_for

from .balancer import PROBES

HERE = Path(__file__).parent
APART = "timeout -s KILL 120 unshare -mnpu --fork --kill-child --mount-proc --propagation private".split()
SETUP = 'mount -t tmpfs t /run && mkdir /run/w && cd /run/w && ip link set lo up && "$@"; exit'
BYTECODE = {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": os.environ["OUT"] + "/bytecode"}

# Probes mostly wait, but their starts need the CPU. This pace keeps them from delaying each other.
STARTS_PER_SECOND = 5


def observe(program, name):
    """Returns {label: (value, note)}. A probe that fails or observes nothing has the label BROKEN."""
    unconfined = "it sets the process's own root, user and limits" if name.startswith("process.") else ""
    run = subprocess.run(
        [*APART, "sh", "-c", SETUP, "-", sys.executable, "-m", "probes", name],
        env=dict(os.environ, **BYTECODE, PROBED=program, PYTHONPATH=str(HERE.parent), UNCONFINED=unconfined),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    Path(os.environ["OUT"], "probes", f"{name}.{program}").write_text(run.stdout + run.stderr)
    if run.returncode or not run.stdout:
        return {BROKEN: (f"status {run.returncode}: " + run.stderr.strip().rpartition("\n")[2], "")}
    return {label: (value, note) for label, value, note in map(json.loads, run.stdout.splitlines())}


def differences(names):
    runs = {}
    with ThreadPoolExecutor(48) as pool:
        for name in names:
            for program in "haproxy", "buoy":
                runs[name, program] = pool.submit(observe, program, name)
                time.sleep(1 / STARTS_PER_SECOND)
    count, cells = 0, []
    for name in names:
        theirs, ours = runs[name, "haproxy"].result(), runs[name, "buoy"].result()
        count += len(theirs)
        for label in [BROKEN] if BROKEN in theirs | ours else theirs | ours:
            (expected, _), (seen, note) = theirs.get(label, ("", "")), ours.get(label, ("", ""))
            if seen != expected or label == BROKEN:
                cells.append(Cell("probes", name, label, note, expected, seen))
    return count, cells


def compare():
    Path(os.environ["OUT"], "probes").mkdir(exist_ok=True)
    # The probes of places.py take longest, so they start first.
    for topic in "places", *sorted(file.stem for file in HERE.glob("[a-z]*.py")):
        importlib.import_module(f"probes.{topic}")
    count, cells = differences([name for name in PROBES if re.search(os.environ.get("ONLY", ""), name)])

    # A stall changes a time, so a new difference must show twice. A broken run has confirmed no observation.
    doubted = {(cell.row, cell.column) for cell in cells if not reason_for(cell)}
    if doubted and not os.environ.get("ONCE"):
        names = sorted({name for name, _ in doubted})
        cells = [cell for cell in cells if cell.row not in names] + [
            cell
            for cell in differences(names)[1]
            if reason_for(cell) or cell.column == BROKEN or doubted & {(cell.row, cell.column), (cell.row, BROKEN)}
        ]
    return "probes", count, cells
