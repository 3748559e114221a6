"""Commands, waiting, and the paths that the whole lab shares."""
import os
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TypeVar

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
DEPLOYED = str(REPOSITORY / "tests/tools/deployed.sh")
PROGRAM = Path(os.environ.get("BUOY") or REPOSITORY / "out/buoy").resolve()
ORIGINALS = Path(os.environ.get("BUOY_ORIGINALS") or REPOSITORY.parent / "sid")
CACHE = Path("/var/cache/buoy")
# Each sandbox has its own. LOGS is kept when a scenario fails.
WORK = Path("/run/lab")
LOGS = WORK / "logs"
Item = TypeVar("Item")
Value = TypeVar("Value")
now = time.monotonic


class Failure(Exception):
    """The scenario cannot go on."""


def run(command: Sequence[str | Path], text: str = "", check: bool = True, seconds: float = 120) -> str:
    done = subprocess.run(command, input=text, capture_output=True, text=True, errors="replace", timeout=seconds)
    if check and done.returncode:
        raise Failure(f"{' '.join(map(str, command))}: status {done.returncode}: {done.stderr}{done.stdout}".strip())
    return done.stdout


def sh(script: str, check: bool = True, seconds: float = 120) -> str:
    return run(["sh", "-ec", script], check=check, seconds=seconds)


def until(seconds: float, condition: Callable[[], Value], pause: float = 0.2) -> Value:
    """The first true value of the condition, or its last one."""
    end = now() + seconds
    while not (result := condition()) and now() < end:
        time.sleep(pause)
    return result


def require(seconds: float, condition: Callable[[], Value | None], what: str, pause: float = 0.2) -> Value:
    if not (result := until(seconds, condition, pause)):
        raise Failure(f"not within {seconds:g} s: {what}")
    return result


def each(action: Callable[[Item], Value], items: Iterable[Item]) -> list[Value]:
    """Side by side."""
    with ThreadPoolExecutor(64) as pool:
        return list(pool.map(action, items))


def seeds(count: int, first: int = 0) -> range:
    """BUOY_SEED_FROM and BUOY_SEEDS replace the defaults, as in the other tiers."""
    first = int(os.environ.get("BUOY_SEED_FROM", first))
    return range(first, first + int(os.environ.get("BUOY_SEEDS", count)))


def certificate(name: str) -> str:
    """A self-signed certificate with its key, in PEM."""
    return sh(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -keyout -")
