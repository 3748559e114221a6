"""Connections through the balancer. One object holds both ends of each, and compares every byte."""
import contextlib
import itertools
import random
import socket
import struct
import threading

import network
from host import PATIENCE, Failure, wait

PORT, SHORT_TIMEOUT_PORT, CLOSED_PORT = 7000, 7001, 7002
# Bytes from the client and from the server in each round. The large ones are many segments, for the offloads.
KINDS = {"download": (0, 16384), "upload": (16384, 0), "request/response": (100, 3000), "idle": (100, 100)}
PAUSE = 0.25
NUMBER = struct.Struct("!Q")


def _receive(end: socket.socket, count: int) -> bytes:
    data = b""
    while len(data) < count:
        if not (more := end.recv(count - len(data))):
            raise ConnectionError("closed")
        data += more
    return data


def _new_socket(host: str) -> socket.socket:
    end = network.new_socket(host)
    # One thread sends a round and then receives it, so a round must fit into the buffer.
    end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 131072)
    return end


class Server:
    """Each client begins with a number. The balancer's own probes send none."""

    def __init__(self) -> None:
        self.accepted: dict[int, socket.socket] = {}
        self.numbers = itertools.count(1)
        self._listener = _new_socket("server")
        self._listener.bind((network.SERVER_IP, PORT))
        self._listener.listen()
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            threading.Thread(target=self._identify, args=[self._listener.accept()[0]], daemon=True).start()

    def _identify(self, end: socket.socket) -> None:
        try:
            end.settimeout(2 * PATIENCE)
            self.accepted[NUMBER.unpack(_receive(end, NUMBER.size))[0]] = end
        except OSError:
            end.close()


class Connection:
    def __init__(self, server: Server, host: str = "client", port: int = PORT,
                 address: str = network.FLOATING_IP, seconds: float = PATIENCE) -> None:
        number = next(server.numbers)
        self._content = random.Random(number)
        self.client = _new_socket(host)
        try:
            self.client.settimeout(seconds)
            self.client.connect((address, port))
            self.client.sendall(NUMBER.pack(number))
            wait(lambda: None if number in server.accepted else "the server got no connection", seconds, 0.02)
        except (OSError, Failure) as error:
            self.client.close()
            raise Failure(f"cannot connect to {address}:{port}: {error}") from error
        self.client.settimeout(2 * PATIENCE)
        self.server = server.accepted.pop(number)
        # Where the server's connection comes from.
        self.source: tuple[str, int] = self.server.getpeername()
        self.exchange(1, 1)

    def exchange(self, up: int, down: int) -> None:
        for count, sender, receiver in (up, self.client, self.server), (down, self.server, self.client):
            data = self._content.randbytes(count)
            sender.sendall(data)
            if _receive(receiver, count) != data:
                raise Failure("wrong bytes")

    def open_ends(self) -> list[str]:
        """The ends that have got neither FIN nor RST."""
        established = bytes([1])
        return [name for name, end in {"client": self.client, "server": self.server}.items()
                if end.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == established]

    def close(self) -> None:
        """With a RST, so no end stays in TIME-WAIT and meets the next check."""
        for end in self.client, self.server:
            with contextlib.suppress(OSError):
                end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                # This wakes a thread that waits there, and sends nothing.
                end.shutdown(socket.SHUT_RD)
            end.close()


class Stream:
    """A connection with slow, steady traffic. An idle one sends only when `require_alive` asks."""

    def __init__(self, server: Server, kind: str, host: str = "client", port: int = PORT) -> None:
        self.name, self.connection = f"{kind} of {host}", Connection(server, host, port)
        self.rounds, self.wanted, self.error = 0, 0, ""
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, args=[kind], daemon=True)
        self._thread.start()

    def _run(self, kind: str) -> None:
        try:
            while not self._stop.wait(PAUSE):
                if kind != "idle" or self.rounds < self.wanted:
                    self.connection.exchange(*KINDS[kind])
                    self.rounds += 1
        except (OSError, Failure) as error:
            self.error = str(error)

    def stop(self) -> None:
        """The connection stays open."""
        self._stop.set()
        self._thread.join()

    def close(self) -> None:
        self._stop.set()
        self.connection.close()


def require_alive(streams: list[Stream]) -> None:
    """Each stream completes rounds that begin after this call."""
    def problem() -> str | None:
        if broken := [f"{stream.name}: {stream.error}" for stream in streams if stream.error]:
            raise Failure("; ".join(broken))
        return "; ".join(f"{stream.name} hangs" for stream in streams if stream.rounds < stream.wanted)
    for stream in streams:
        stream.wanted = stream.rounds + 3
    wait(problem, 2 * PATIENCE, 0.1)
