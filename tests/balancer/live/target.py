"""What all targets share: the processes under test, and the judgement of their logs."""
import contextlib
import os
import pathlib
import re
import socket
import subprocess
import time

PROGRAM = os.environ["BUOY"]
PATIENCE = 60
BUGS = re.compile("|".join(
    line for line in (pathlib.Path(__file__).resolve().parents[2] / "tools/bugs-in-logs.txt").read_text().splitlines()
    if not line.startswith("#")), re.IGNORECASE)


class Target:
    """A subclass starts its processes when it is made, in the current directory and network namespace."""
    # Outcomes that only the parser can cause. A run without one of them has not reached it.
    proof = ()

    def __init__(self, random):
        self.random, self.processes, self.last = random, [], b""

    def send(self):
        """Sends one input, keeps it in `last`, and returns its outcome."""
        raise NotImplementedError

    def serves(self):
        """Whether a good request gets its response."""
        raise NotImplementedError

    def counters(self):
        """Further outcomes, as the program has counted them."""
        return {}

    def start(self, *command):
        with open("log", "a") as log:
            self.processes.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def require_life(self):
        for process in self.processes:
            assert process.poll() is None, f"the process has ended with status {process.returncode}"

    def judge(self):
        self.wait(self.serves, "no good request is served")
        for line in pathlib.Path("log").read_text(errors="replace").splitlines():
            assert not BUGS.search(line), line

    def wait(self, condition, complaint, pause=0.02):
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end:
            self.require_life()
            with contextlib.suppress(OSError):
                if condition():
                    return
            time.sleep(pause)
        raise AssertionError(complaint)


def connect(port):
    return socket.create_connection(("127.0.0.1", port), PATIENCE)


def read_all(peer):
    data = b""
    with contextlib.suppress(ConnectionError):
        while more := peer.recv(1 << 16):
            data += more
    return data


def say_all(peer, data, cut=0):
    """Sends the bytes in two pieces, and then the end."""
    with contextlib.suppress(OSError):
        peer.sendall(data[:cut])
        peer.sendall(data[cut:])
        peer.shutdown(socket.SHUT_WR)


def exchange(port, data, cut=0):
    with connect(port) as peer:
        say_all(peer, data, cut)
        return read_all(peer)
