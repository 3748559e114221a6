"""Runs a function in mount, PID and network namespaces of its own, so that nothing outlives it."""
import argparse
import importlib
import json
import os
import shutil
import subprocess
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

from hosts import Failure, run
from nodes import WORK

REPOSITORY = Path(__file__).resolve().parents[2]
RESULTS = REPOSITORY / "out/network"
TOOLS = {"ip": "iproute2", "nft": "nftables", "ethtool": "ethtool", "conntrack": "conntrack", "unshare": "util-linux"}
SECONDS = 240
Item, Value = TypeVar("Item"), TypeVar("Value")
Result = dict[str, Any]


def prepare() -> None:
    """Exits with a message where no test could run."""
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    os.environ["BUOY"] = str(Path(os.environ.get("BUOY") or REPOSITORY / "out/buoy").resolve())
    if os.geteuid():
        sys.exit("the test network needs root")
    if missing := [package for tool, package in TOOLS.items() if not shutil.which(tool)]:
        sys.exit(f"install these Debian packages first: {' '.join(missing)}")
    if not os.access(os.environ["BUOY"], os.X_OK):
        sys.exit(f"{os.environ['BUOY']} is no program: run ./buoy build, or set BUOY")


def positive(text: str) -> int:
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a whole number above 0")
    return int(text)


def seed_range(text: str) -> range:
    first, _, last = text.partition("-")
    if not first.isdigit() or not (last or first).isdigit() or int(last or first) < int(first):
        raise argparse.ArgumentTypeError(f"found '{text}', expected N or FIRST-LAST")
    return range(int(first), int(last or first) + 1)


def call(name: str, module: str, function: str, *arguments: object, seconds: int = SECONDS) -> Result:
    """The function's result, or {"error": text}. The daemons' logs go to RESULTS/name."""
    logs = RESULTS / name
    shutil.rmtree(logs, ignore_errors=True)
    command = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
               "--mount-proc", sys.executable, "-B", __file__, str(logs), module, function, json.dumps(arguments)]
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds)
    except subprocess.TimeoutExpired:
        return {"error": f"it did not end within {seconds} s"}
    if done.returncode:
        return {"error": f"exit code {done.returncode}: {done.stderr.strip()}"}
    result: Result = json.loads(done.stdout)
    return result


def discard_logs(name: str) -> None:
    shutil.rmtree(RESULTS / name, ignore_errors=True)


def side_by_side(jobs: int, work: Callable[[Item], Value], items: Iterable[Item]) -> Iterator[Value]:
    pool = ThreadPoolExecutor(jobs)
    try:
        yield from pool.map(work, items)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


def _inside(logs: str, module: str, function: str, arguments: str) -> None:
    if os.getpid() != 1:
        sys.exit("apart.py is no command: run cases.py, differential.py or deaths.py")
    run(["mount", "-t", "tmpfs", "-o", "mode=755", "network", "/run"])
    WORK.mkdir()
    try:
        result = getattr(importlib.import_module(module), function)(*json.loads(arguments))
    except Failure as failure:
        result = {"error": str(failure)}
    except Exception:
        result = {"error": traceback.format_exc()}
    os.makedirs(logs, exist_ok=True)
    for log in WORK.glob("*.log"):
        shutil.copy(log, logs)
    print(json.dumps(result), flush=True)
    # This is process 1: the kernel ends all others with it.
    os._exit(0)


if __name__ == "__main__":
    _inside(*sys.argv[1:])
