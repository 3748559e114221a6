"""Daemons of Buoy or Corosync without resources, and their logs with the time at which each line was read."""
import re
import shutil
import subprocess
import threading
from pathlib import Path

from .machine import Machine
from .network import Switch
from .stack import COROSYNC_CONF, NO_REAL_TIME, Stack, corosync_conf
from .system import Failure, now, require, until

COMMANDS = {"buoy": ("buoy", "cluster"), "corosync": ("corosync", "-f")}
NEW_VIEW = {"buoy": r"ring [0-9a-f.]*: ", "corosync": "Completed service synchronization"}


def is_missing(stack: str) -> bool:
    return stack == "corosync" and not shutil.which("corosync", path="/usr/local/sbin:/usr/sbin")


class Daemon:
    """It is no unit: a unit is restarted, and its own session would shield it from the load of other processes."""

    def __init__(self, node: Machine, stack: str) -> None:
        self.node, self.stack = node, stack
        self.lines: list[tuple[float, str]] = []
        self.process = subprocess.Popen(node.inside(*COMMANDS[stack]), stdin=subprocess.DEVNULL, text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
        threading.Thread(target=self._read, daemon=True).start()
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children")
        self.pid = int(require(5, children.read_text, f"{stack} starts", 0.01))

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self.lines.append((now(), line))

    def log(self, since: float = 0, pattern: str = "") -> list[str]:
        return [line for when, line in self.lines if when > since and re.search(pattern, line)]

    def views(self, since: float) -> list[float]:
        return [when for when, line in self.lines if when > since and re.search(NEW_VIEW[self.stack], line)]

    def has_members(self, names: list[str]) -> bool:
        if self.stack == "buoy":
            return any(" ".join(names) in line for line in self.log(0, NEW_VIEW["buoy"])[-1:])
        return any(f"Members[{len(names)}]" in line for line in self.log(0, r"QUORUM\] Members")[-1:])


def form(stack: str, nodes: int, token: int, links: int = 1, totem: str = "") -> list[Daemon]:
    """Returns when the newest view of each daemon has all nodes."""
    def wire(node: Machine) -> None:
        switch.plug(node, "eth0", *(f"{address}/24" for address in members[node.name].split()))

    switch, daemons = Switch(), []
    members = {f"n{n}": " ".join(f"10.77.{link}.{n}" for link in range(links)) for n in range(1, nodes + 1)}
    totem = f"transport: knet\ntoken: {token}\ntoken_coefficient: 0\n{totem}"
    system = NO_REAL_TIME if stack == "corosync" else ""
    for number, name in enumerate(members, 1):
        node = Machine(name, number, wire, Stack().layers() if stack == "buoy" else [])
        node.write(COROSYNC_CONF, corosync_conf(members, totem, encrypted=False, two_node=False) + system)
        node.power_on()
        daemons.append(Daemon(node, stack))
    if not until(60, lambda: all(daemon.has_members([*members]) for daemon in daemons)):
        raise Failure("no ring within a minute:\n" + "".join(line for each in daemons for line in each.log()[-3:]))
    return daemons
