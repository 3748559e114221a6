"""Connections with traffic that an emulated guest can bear: a round begins only when the last one has arrived."""
import contextlib
import socket
import threading

from lab.protection.peers import attempt, transfer
from lab.qemu.guest import PATIENCE
from lab.system import Failure, until

# Bytes from the client and from the server in each round. The large ones are many segments, for the offloads.
KINDS = {"download": (0, 16384), "upload": (16384, 0), "request/response": (100, 3000), "idle": (100, 100)}
PAUSE = 0.25


class Stream:
    """An idle one sends only when `require_alive` asks."""

    def __init__(self, client, server, kind, host):
        self.client, self.server, self.kind, self.name = client, server, kind, f"{kind} of {host}"
        self.rounds, self.wanted, self.error = 0, 0, ""
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def round(self):
        up, down = KINDS[self.kind]
        transfer(self.client, self.server, up)
        transfer(self.server, self.client, down)
        self.rounds += 1

    def _run(self):
        while not self.error and not self._stop.wait(PAUSE):
            if self.kind != "idle" or self.rounds < self.wanted:
                self.error = attempt(self.round)

    def stop(self):
        """The connection stays open."""
        self._stop.set()
        self._thread.join()

    def open_ends(self):
        """The ends that have got neither FIN nor RST."""
        established = bytes([1])
        return [end.side for end in (self.client, self.server)
                if end.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == established]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        """With a RST, so no end stays in TIME-WAIT and meets the next check."""
        self._stop.set()
        for end in self.client, self.server:
            # This wakes a thread that waits there, and sends nothing.
            with contextlib.suppress(OSError):
                end.socket.shutdown(socket.SHUT_RD)
            end.abort()


def require_unbroken(streams):
    if broken := [f"{stream.name}: {stream.error}" for stream in streams if stream.error]:
        raise Failure("; ".join(broken))


def require_alive(streams):
    """Each stream completes rounds that begin after this call."""
    def hanging():
        require_unbroken(streams)
        return "; ".join(f"{stream.name} hangs" for stream in streams if stream.rounds < stream.wanted)
    for stream in streams:
        stream.wanted = stream.rounds + 3
    if not until(PATIENCE, lambda: not hanging(), 0.1):
        raise Failure(f"after {PATIENCE} s: {hanging()}")
