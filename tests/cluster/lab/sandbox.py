"""Runs a function in mount, network and PID namespaces of its own, so that nothing outlives it."""
import contextlib
import ctypes
import os
import pickle
import shutil
import signal
import sys
import tempfile
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import IO, Generic

from .system import LOGS, Failure, Value, sh, until

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET, PR_SET_PDEATHSIG = 0x20000, 0x20000000, 0x40000000, 1


def checked(result: int, what: str) -> int:
    if result < 0:
        raise Failure(f"{what}: {os.strerror(ctypes.get_errno())}")
    return result


class Sandbox(Generic[Value]):
    """It starts when it is made, and ends with the thread that made it at the latest."""

    def __init__(self, work: Callable[[], Value], seconds: int = 600) -> None:
        self._outcome = tempfile.TemporaryFile()
        sys.stdout.flush()
        self._pid = os.fork()
        if not self._pid:
            try:
                _enter(seconds)
                _deliver(work, self._outcome)
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(0)

    def is_done(self) -> bool:
        if self._pid and os.waitpid(self._pid, os.WNOHANG)[0]:
            self._pid = 0
        return not self._pid

    def result(self) -> Value:
        until(float("inf"), self.is_done, 0.05)
        with self._outcome:
            self._outcome.seek(0)
            data = self._outcome.read()
        result: Value | Failure = pickle.loads(data) if data else Failure("the sandbox has died, or its time was up")
        if isinstance(result, Failure):
            raise result
        return result


def cgroups() -> list[Path]:
    """Where this sandbox may make control groups. systemd-nspawn copies them to the old hierarchy, if there is one."""
    group = os.environ["LAB_CGROUP"]
    return [Path("/sys/fs/cgroup", top, group)
            for top in (["unified", "systemd"] if Path("/sys/fs/cgroup/unified").exists() else [""])]


def _keep_time(first: int, seconds: int) -> None:
    """Ends the sandbox when its time is up, and removes its control groups, which belong to no namespace."""
    process = os.pidfd_open(first)

    def end(*_: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(process, signal.SIGKILL)

    for number in signal.SIGALRM, signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, end)
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
    signal.alarm(seconds)
    os.waitpid(first, 0)
    for top in cgroups():
        for group, _, _ in os.walk(top, topdown=False):
            os.rmdir(group)


def _enter(seconds: int) -> None:
    """Returns in a grandchild. This process keeps the time, and its child is process 1, which reaps orphans."""
    own = Path("/proc/self/cgroup").read_text().partition("0::/")[2].strip()
    os.environ["LAB_CGROUP"] = os.path.join(own, f"buoy-lab-{os.urandom(6).hex()}")
    checked(LIBC.unshare(CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET), "the lab needs root: unshare")
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if first := os.fork():
        _keep_time(first, seconds)
        os._exit(0)
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if child := os.fork():
        while os.wait()[0] != child:
            pass
        os._exit(0)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    sh(f"""mount --make-rprivate /; mount -t proc proc /proc; mount -t tmpfs -o mode=755 lab /run
        mkdir -p {LOGS}; ip link set lo up""")


def _deliver(work: Callable[[], object], outcome: IO[bytes]) -> None:
    try:
        result = work()
    except Failure as failure:
        result = failure
    except Exception:
        result = Failure(traceback.format_exc())
    pickle.dump(result, outcome)
    outcome.flush()
    sys.stdout.flush()


def keep_logs(directory: Path) -> None:
    """From inside a sandbox. A daemon that spins can write without end, so only a log's first 4 MB are kept."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    for log in LOGS.iterdir():
        with contextlib.suppress(FileNotFoundError), log.open("rb") as file:
            (directory / log.name).write_bytes(file.read(4 << 20))
