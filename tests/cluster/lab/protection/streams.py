"""Long-lived connections that stay busy while something happens to the cluster."""
import threading
import time
from functools import partial

from ..system import Failure
from .peers import PATIENCE, Connection, End, attempt, begin, together

KINDS = ("idle", "echo", "watch", "download", "upload", "slow-download", "slow-upload")
# Bytes a second.
SLOW = 100_000


class Stream:
    def __init__(self, connection: Connection, kind: str) -> None:
        self.connection, self.kind = connection, kind
        self._stop = threading.Event()
        self._result = begin(self._run)

    def finish(self) -> str:
        """Stops the traffic, and returns what went wrong; empty if every byte arrived and the connection works."""
        self._stop.set()
        error = self._result.get()
        if error and not isinstance(error, Failure):
            raise error
        problem = str(error) if error else attempt(self.connection.exchange)
        return problem and f"{self.kind}: {problem}"

    def has_wrong_bytes(self) -> bool:
        return self.connection.client.wrong or self.connection.server.wrong

    def _run(self) -> None:
        client, server = self.connection.client, self.connection.server
        if self.kind == "echo":
            while not self._stop.wait(0.1):
                self.connection.exchange()
        elif self.kind != "idle":
            source, sink = (client, server) if self.kind.endswith("upload") else (server, client)
            self._flow(source, sink, 100 if self.kind == "watch" else 20_000, self.kind.startswith("slow"))

    def _flow(self, source: End, sink: End, size: int, slow: bool) -> None:
        total: list[int] = []

        def write() -> None:
            # A slow reader lets its sender wait long for buffer space. It is the reader that notices a hang.
            source.socket.settimeout(600)
            while not self._stop.wait(0 if slow else 0.1):
                source.send(size)
            total.append(source.sent + 1)
            source.send(1)
            source.socket.settimeout(PATIENCE)

        def read() -> None:
            while not total or sink.received < total[0]:
                if slow and not self._stop.is_set():
                    time.sleep(sink.read(SLOW // 10) / SLOW)
                else:
                    sink.read()

        together(write, read)


def finish(streams: list[Stream]) -> list[str]:
    """The problem of each stream that has one."""
    problems: list[str] = []

    def one(stream: Stream) -> None:
        problems.append(stream.finish())

    together(*(partial(one, stream) for stream in streams))
    return [problem for problem in problems if problem]
