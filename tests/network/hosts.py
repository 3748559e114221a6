"""Hosts as network namespaces. One process has sockets in all of them, so it sees both ends of a connection."""
import contextlib
import ctypes
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
COMMAND_SECONDS = 60


class Failure(Exception):
    """The test cannot go on."""


def checked(result: int, what: str) -> int:
    if result < 0:
        raise Failure(f"{what}: {os.strerror(ctypes.get_errno())}")
    return result


def run(command: Sequence[str], text: str = "", check: bool = True) -> str:
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=COMMAND_SECONDS)
    if check and done.returncode:
        raise Failure(f"{' '.join(command)}: exit code {done.returncode}: {done.stderr.strip()} {done.stdout.strip()}")
    return done.stdout


def until(seconds: float, condition: Callable[[], object], step: float = 0.2) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(step)
    return True


def require(seconds: float, condition: Callable[[], object], what: str) -> None:
    if not until(seconds, condition):
        raise Failure(f"not within {seconds:g} s: {what}")


@contextlib.contextmanager
def _coming_back() -> Iterator[None]:
    before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        yield
    finally:
        checked(LIBC.setns(before, CLONE_NEWNET), "setns")
        os.close(before)


class Host:
    def __init__(self, name: str) -> None:
        self.name = name
        with _coming_back():
            checked(LIBC.unshare(CLONE_NEWNET), "unshare")
            self._namespace = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.path = f"/proc/{os.getpid()}/fd/{self._namespace}"
        # A new namespace inherits some settings from the machine, and addresses must be usable at once.
        self.sysctl("ipv4/conf/all/rp_filter=0", "ipv4/conf/default/rp_filter=0", "ipv4/ip_forward=0",
                    "ipv6/conf/default/accept_dad=0")
        self.ip("link set lo up")

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """The calling thread, and what it starts, is on this host's network."""
        with _coming_back():
            checked(LIBC.setns(self._namespace, CLONE_NEWNET), "setns")
            yield

    def run(self, *command: str, text: str = "", check: bool = True) -> str:
        with self.entered():
            return run(command, text, check)

    def ip(self, *lines: str) -> None:
        self.run("ip", "-batch", "-", text="\n".join(lines) + "\n")

    def tc(self, *lines: str) -> None:
        self.run("tc", "-batch", "-", text="\n".join(lines) + "\n")

    def rules(self, hook: str, *rules: str, kind: str = "filter", priority: int = 0) -> None:
        """Appends nftables rules to the chain of a hook."""
        chain = f"inet test {kind}_{hook}"
        self.run("nft", "-f", "-", text="\n".join([
            "add table inet test", f"add chain {chain} {{ type {kind} hook {hook} priority {priority}; }}",
            *(f"add rule {chain} {rule}" for rule in rules), ""]))

    def sysctl(self, *settings: str) -> None:
        with self.entered():
            for setting in settings:
                name, value = setting.split("=")
                Path("/proc/sys/net", name).write_text(value)

    def socket(self, address: str, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """A socket of the address's family."""
        with self.entered():
            return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
