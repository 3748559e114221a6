"""Scenarios that run side by side take turns: none boots while another one measures."""
import contextlib
import fcntl
import runpy
from collections.abc import Callable, Iterator

from .system import REPOSITORY, Value

LOCKS = REPOSITORY / "out/e2e/locks"
Stalls = list[tuple[float, float]]


@contextlib.contextmanager
def lock(name: str, kind: int = fcntl.LOCK_EX) -> Iterator[None]:
    LOCKS.mkdir(parents=True, exist_ok=True)
    with open(LOCKS / name, "w") as file:
        fcntl.flock(file, kind)
        yield


@contextlib.contextmanager
def _turn(own: str, other: str) -> Iterator[None]:
    """Whoever waits keeps the gate, so that the other kind cannot starve it."""
    with contextlib.ExitStack() as held:
        with lock("gate"), lock(other):
            held.enter_context(lock(own, fcntl.LOCK_SH))
        yield


@contextlib.contextmanager
def kernel(alone: bool) -> Iterator[None]:
    """All namespaces share some of the kernel's locks, so a crowded node would stall the nodes of other scenarios."""
    with contextlib.ExitStack() as held:
        with lock("kernel-gate"):
            held.enter_context(lock("kernel", fcntl.LOCK_EX if alone else fcntl.LOCK_SH))
        yield


def busy() -> contextlib.AbstractContextManager[None]:
    return _turn("busy", "calm")


def calm(action: Callable[[], Value]) -> tuple[Value, Stalls]:
    """What the action returns, and start and end of each stall of a CPU meanwhile."""
    with _turn("calm", "busy"):
        stalls = runpy.run_path(str(REPOSITORY / "tests/tools/runner/stalls.py"))
        result: tuple[Value, Stalls] = stalls["watched"](action)
        return result
