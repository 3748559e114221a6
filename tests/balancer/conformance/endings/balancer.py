"""A running balancer with a proxy for each case."""

import collections
import contextlib
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path

HEAD = """global
 stats socket /run/w/endings level admin
 stats maxconn 500
 log stdout format raw local0
 maxconn 3000
 nbthread THREADS
 # HAProxy would otherwise keep no idle connections beside so many listeners.
 tune.pool-low-fd-ratio 100
 tune.pool-high-fd-ratio 100
defaults
 log global
 log-format "%f %ts %B"
 option dontlognull
 retries 1
 timeout connect 60s
 timeout client 60s
 timeout server 60s
 default-server pool-purge-delay 1h
"""


class Balancer:
    def __init__(self, program: list[str], sections: str, stoppers: int = 1, threads: int = 1) -> None:
        Path("endings.cfg").write_text(HEAD.replace("THREADS", str(threads)) + sections)
        with open("endings.log", "w") as log, open("endings.err", "w") as errors:
            self.process = subprocess.Popen([*program, "-db", "-f", "endings.cfg"], stdout=log, stderr=errors)
        self.is_stopping = False
        self.barrier = threading.Barrier(max(1, stoppers), self.stop)
        while self.process.poll() is None:
            with contextlib.suppress(OSError):
                if "Pid" in self.ask("show info"):
                    return
            time.sleep(0.1)
        raise SystemExit(Path("endings.err").read_text()[-2000:])

    @staticmethod
    def ask(command: str) -> str:
        with socket.socket(socket.AF_UNIX) as api:
            api.connect("/run/w/endings")
            api.sendall(command.encode() + b"\n")
            return api.makefile().read()

    def stop(self) -> None:
        """A second signal would kill a HAProxy that is just exiting."""
        if not self.is_stopping:
            self.is_stopping = True
            self.process.send_signal(signal.SIGUSR1)

    def stop_together(self) -> None:
        """The soft stop begins when all its cases have reached their phase."""
        self.barrier.wait(60)

    def finish(self) -> dict[str, list[str]]:
        """Gives the logged termination states by proxy. A stream that never ends makes this fail."""
        self.stop()
        status, errors = self.process.wait(40), Path("endings.err").read_text()
        if status or "Internal error" in errors:
            raise SystemExit(f"{self.process.args!r} has exited with {status}:\n{errors[-2000:]}")
        states = collections.defaultdict(list)
        for words in map(str.split, Path("endings.log").read_text().splitlines()):
            if len(words) == 3:
                states[words[0]].append(words[1])
            elif "handshake" in words:
                states[words[2].partition("/")[0]].append("TLS")
        return states
