"""Commands and waiting on the host."""
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
# Emulation on a busy host is slow by any factor. So limits are long, and only a failure waits for them.
PATIENCE = 60


class Failure(Exception):
    """A check has failed, or the lab could not be brought to the state that it begins with."""


def sh(command: str) -> str:
    done = subprocess.run(["sh", "-ec", command], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise Failure(f"{command}: status {done.returncode}: {done.stderr.strip()}")
    return done.stdout


def wait(problem: Callable[[], str | None], seconds: float = PATIENCE, pause: float = 0.5,
         clock: Callable[[], float] = time.monotonic) -> None:
    """Returns as soon as there is no problem. Fails with the last one when the time is up."""
    end = clock() + seconds
    while found := problem():
        if clock() > end:
            raise Failure(f"after {seconds} s: {found}")
        time.sleep(pause)
