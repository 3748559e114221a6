"""Clients and servers. Every byte that they receive is checked."""
import queue
import random
import socket
import struct
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from ..network import Host
from ..system import Failure

# A prime, so that no shift by a power of two goes unnoticed.
PERIOD = 1_000_003
CHUNK = 65536
_CONTENT = random.Random(0).randbytes(PERIOD)
CONTENT = _CONTENT + _CONTENT[:CHUNK]
# Seconds without progress after which a connection hangs. TCP's back-off after a failover takes a few.
PATIENCE = 20.0
PORT, GREETING_PORT, GREETING = 7000, 7001, b"220 hello\n"
HELLO = struct.Struct("!Q")
TCP_REPAIR = 19


class Ended(Failure):
    """A connection did not do what its end waited for: "eof", "reset", "hang" or "wrong bytes"."""

    def __init__(self, side: str, how: str) -> None:
        super().__init__(f"{how} at the {side}")
        self.how = how


class End:
    def __init__(self, connection: socket.socket, side: str, number: int) -> None:
        self.socket, self.side = connection, side
        self.sent = self.received = 0
        self.wrong = False
        up, down = number * 7919, number * 7919 + PERIOD // 2
        self._out, self._in = (up, down) if side == "client" else (down, up)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.settimeout(PATIENCE)

    def _ended(self, error: OSError) -> Ended:
        return Ended(self.side, "hang" if isinstance(error, TimeoutError) else "reset")

    def send(self, count: int) -> None:
        goal = self.sent + count
        while self.sent < goal:
            at = (self._out + self.sent) % PERIOD
            try:
                self.sent += self.socket.send(CONTENT[at:at + min(CHUNK, goal - self.sent)])
            except OSError as error:
                raise self._ended(error) from None

    def read(self, most: int = CHUNK) -> int:
        try:
            data = self.socket.recv(min(most, CHUNK))
        except OSError as error:
            raise self._ended(error) from None
        if not data:
            raise Ended(self.side, "eof")
        if not CONTENT.startswith(data, (self._in + self.received) % PERIOD):
            self.wrong = True
            raise Ended(self.side, "wrong bytes")
        self.received += len(data)
        return len(data)

    def receive(self, count: int, rate: int = 0) -> None:
        """With a rate in bytes a second, it reads slowly and never pauses."""
        while count:
            got = self.read(min(count, rate // 20 or count))
            count -= got
            if rate:
                time.sleep(got / rate)

    def await_end(self, seconds: float = PATIENCE) -> str:
        """Reads what still comes, and returns how the connection ended."""
        self.socket.settimeout(seconds)
        try:
            while True:
                self.read()
        except Ended as ended:
            return ended.how

    def shut(self) -> None:
        try:
            self.socket.shutdown(socket.SHUT_WR)
        except OSError as error:
            raise self._ended(error) from None

    def abort(self) -> None:
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.close()

    def vanish(self) -> None:
        """Forgets the connection and sends nothing, like a machine that loses its power."""
        self.socket.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
        self.socket.close()


def attempt(action: Callable[[], object]) -> str:
    """What went wrong; empty if nothing did."""
    try:
        action()
        return ""
    except Failure as failure:
        return str(failure)


def begin(*actions: Callable[[], object]) -> "queue.Queue[Exception | None]":
    """Starts a thread for each action. The queue gets an entry for each that has ended."""
    results: queue.Queue[Exception | None] = queue.Queue()

    def guarded(action: Callable[[], object]) -> None:
        try:
            action()
            results.put(None)
        except Exception as error:
            results.put(error)

    for action in actions:
        threading.Thread(target=guarded, args=(action,), daemon=True).start()
    return results


def together(*actions: Callable[[], object]) -> None:
    """Runs the actions side by side, and raises the first exception at once."""
    results = begin(*actions)
    for _ in actions:
        if error := results.get():
            raise error


def transfer(source: End, sink: End, count: int) -> None:
    if count <= 1000:
        source.send(count)
        sink.receive(count)
    else:
        together(lambda: source.send(count), lambda: sink.receive(count))


@dataclass
class Connection:
    client: End
    server: End

    def exchange(self) -> None:
        transfer(self.client, self.server, 100)
        transfer(self.server, self.client, 100)

    def close(self) -> None:
        """In order, the client first."""
        for first, second in (self.client, self.server), (self.server, self.client):
            first.shut()
            if (how := second.await_end()) != "eof":
                raise Ended(second.side, how)
        self.client.socket.close()
        self.server.socket.close()


class Peers:
    """Matches the two ends of a connection by a number, which is the first thing that a client sends."""

    def __init__(self) -> None:
        self._accepted: dict[int, queue.Queue[End]] = {}
        self._numbers = iter(range(1 << 40, 1 << 41))

    def serve(self, host: Host, address: str, port: int = PORT) -> socket.socket:
        listener = host.socket(address)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("", port))
        listener.listen(1024)

        def accept() -> None:
            while True:
                connection = listener.accept()[0]
                threading.Thread(target=self._identify, args=(connection, port == GREETING_PORT), daemon=True).start()

        begin(accept)
        return listener

    def _identify(self, connection: socket.socket, greets: bool) -> None:
        try:
            if greets:
                connection.sendall(GREETING)
            number, = HELLO.unpack(connection.recv(HELLO.size, socket.MSG_WAITALL))
            self._accepted[number].put(End(connection, "server", number))
        except (OSError, struct.error):
            # A health check.
            connection.close()

    def expect(self, number: int | None = None) -> int:
        number = next(self._numbers) if number is None else number
        self._accepted[number] = queue.Queue()
        return number

    def dial(self, number: int, host: Host, address: str, port: int, *, own_port: int = 0, greeted: bool = False,
             silence: float = 0) -> End:
        client = End(host.socket(address), "client", number)
        try:
            if own_port:
                client.socket.bind(("", own_port))
            client.socket.connect((address, port))
            if greeted and client.socket.makefile("rb").read(len(GREETING)) != GREETING:
                raise Failure("no greeting")
            time.sleep(silence)
            client.socket.sendall(HELLO.pack(number))
        except OSError as error:
            raise Failure(f"cannot connect: {error}") from None
        return client

    def accepted(self, number: int, seconds: float = PATIENCE) -> End:
        try:
            return self._accepted[number].get(timeout=seconds)
        except queue.Empty:
            raise Failure("no connection reached the server") from None

    def connect(self, host: Host, address: str, port: int, own_port: int = 0) -> Connection:
        number = self.expect()
        connection = Connection(self.dial(number, host, address, port, own_port=own_port), self.accepted(number))
        connection.exchange()
        return connection
