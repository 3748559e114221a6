"""A machine with Buoy whose daemon the scenario starts and stops itself."""
import re
import shlex
from collections.abc import Callable

from . import stack
from .machine import Machine
from .system import require


class Node(Machine):
    """It is on when it is made."""

    def __init__(self, number: int, address: str, wire: Callable[[Machine], None]) -> None:
        super().__init__(f"n{number}", number, wire, stack.Stack().layers())
        self.address, self.daemon = address, False
        self.splice: str | None = None  # "on" for the parameter protection=on, "off" for BUOY_SPLICE=off
        self.power_on()

    def buoy(self, *words: str, text: str = "", check: bool = True) -> str:
        command = shlex.join(["buoy", *words])
        return self.shell(command, 150, text) if check else self.attempt(command, 150, text)[1]

    def start_daemon(self) -> None:
        self.write("/etc/lab/buoy", "export BUOY_SPLICE=off\n" * (self.splice == "off") + "exec buoy cluster")
        self.shell("systemctl start buoy")
        self.daemon = True

    def stop_daemon(self, signal: str = "TERM") -> None:
        """It stays down, whatever the signal."""
        self.shell(f"rm /run/units/buoy.wanted; kill -{signal} $(cat /run/units/buoy.pid)")
        require(40, lambda: self.attempt("systemctl is-active buoy")[0], f"the daemon of {self.name} exits", 0.05)
        self.daemon = False

    def cut_power(self) -> None:
        super().cut_power()
        self.daemon = False

    def runtime(self, command: str) -> str:
        """Empty where no balancer listens."""
        try:
            return stack.runtime(self, command)
        except OSError:
            return ""

    def balancer_pid(self) -> str | None:
        found = re.search(r"(?m)^Pid: (\d+)", self.runtime("show info"))
        return found[1] if found else None

    def stat(self, proxy: str, server: str, column: str) -> str | None:
        try:
            return stack.statistics(self)[proxy, server][column]
        except (OSError, KeyError):
            return None
