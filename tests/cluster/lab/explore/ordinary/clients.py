"""Clients that report by which rule, server and certificate they were served."""
import contextlib
import importlib
import itertools
import re
import select
import socket
import ssl
from collections.abc import Iterator

from ...network import Host
from ...pair import tls_context

# By aspect: status, rule, map, server, source, certificate, runs; and whether the connection was kept or new.
Answer = dict[str, str]
PATIENCE = 12
HEADERS, RESET, SETTINGS, PING, GOAWAY = 1, 3, 4, 6, 7
END_STREAM, ACK, END_HEADERS = 1, 1, 4
_numbers = itertools.count()


class Connection:
    """`protocol` is tcp, or with TLS http/1.1 or h2."""

    def __init__(self, wire: socket.socket, protocol: str) -> None:
        self.wire, self.protocol, self.facts, self.is_over = wire, protocol, Answer(), False
        if protocol != "tcp":
            (context := tls_context()).set_alpn_protocols([protocol])
            self.wire = secured = context.wrap_socket(wire)
            self.facts["certificate"] = re.findall(rb"version(\d)", secured.getpeercert(True) or b"")[0].decode()
        self.input, self.streams = self.wire.makefile("rb", 0 if protocol == "h2" else -1), itertools.count(1, 2)
        if protocol == "h2":
            hpack = importlib.import_module("hpack")  # Only the long tiers have it.
            self.encoder, self.decoder = hpack.Encoder(), hpack.Decoder()
            self.wire.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            self._send_frame(SETTINGS, 0, 0, b"")

    def close(self) -> None:
        self.input.close()
        self.wire.close()

    def post(self, path: str) -> Answer:
        headers = dict(self._http2(path) if self.protocol == "h2" else self._http1(path))
        return self.facts | {"status": headers[":status"]} | {
            name[2:]: value for name, value in headers.items() if name.startswith("x-")}

    def _read(self, count: int) -> bytes:
        data = b""
        while len(data) < count:
            if not (more := self.input.read(count - len(data))):
                raise ConnectionResetError
            data += more
        return data

    def _http1(self, path: str) -> Iterator[tuple[str, str]]:
        self.wire.sendall(f"POST /{path} HTTP/1.1\r\nhost: site\r\ncontent-length: 0\r\n\r\n".encode())
        yield ":status", (self._read(12) + self.input.readline()).split()[1].decode()
        lines = iter(lambda: self.input.readline().decode().strip().lower(), "")
        headers = {name: value for name, _, value in (line.partition(": ") for line in lines)}
        self._read(int(headers.get("content-length", 0)))
        self.is_over = headers.get("connection") == "close"
        yield from headers.items()

    def _send_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.wire.sendall(len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload)

    def _read_frame(self) -> tuple[int, int, bytes]:
        head = self._read(9)
        kind, flags, payload = head[3], head[4], self._read(int.from_bytes(head[:3]))
        self.is_over |= kind == GOAWAY
        if kind in (SETTINGS, PING) and not flags & ACK:
            with contextlib.suppress(OSError):
                self._send_frame(kind, ACK, 0, payload * (kind == PING))
        return kind, int.from_bytes(head[5:]), payload

    def _has_input(self) -> bool:
        assert isinstance(self.wire, ssl.SSLSocket)
        return bool(self.wire.pending() or select.select([self.wire], [], [], 0)[0])

    def _http2(self, path: str) -> Iterator[tuple[str, str]]:
        """The h2 package takes no response after a GOAWAY, which is just what a soft stop sends."""
        own, request = next(self.streams), {":method": "POST", ":scheme": "https", ":authority": "site"}
        # Real clients read while they are idle, and open no stream after a GOAWAY (RFC 9113, 6.8).
        while own > 1 and self._has_input():
            if self._read_frame()[0] == GOAWAY:
                raise ConnectionResetError
        block = self.encoder.encode(request | {":path": f"/{path}"})
        self._send_frame(HEADERS, END_STREAM | END_HEADERS, own, block)
        while True:
            kind, stream, payload = self._read_frame()
            if kind == HEADERS:
                yield from self.decoder.decode(payload)
                return
            if (kind == RESET and stream == own) or (kind == GOAWAY and int.from_bytes(payload[:4]) < own):
                raise ConnectionResetError


class Client:
    """`habit` is new, kept, rare (kept, and silent for some steps), held (waits during a step) or own."""

    def __init__(self, host: Host, source: str, target: tuple[str, int], protocol: str, habit: str) -> None:
        self.host, self.source, self.target, self.protocol, self.habit = host, source, target, protocol, habit
        self.path = ""
        self._connection: Connection | None = None

    def ask(self) -> Answer:
        """As a browser does, it repeats a request once if a kept connection ends without a response."""
        self.path = f"{self.habit}{next(_numbers)}"
        if self._connection and (answer := self._attempt())["status"] != "closed":
            return answer | {"connection": "kept"}
        return self._attempt() | {"connection": "new"}

    def _attempt(self) -> Answer:
        try:
            self._connection = self._connection or self._connect()
            answer = self._connection.post(self.path)
            stays = self.habit in ("kept", "rare") and not self._connection.is_over
        except OSError as error:
            answer, stays = {"status": "silent" if isinstance(error, TimeoutError) else "closed"}, False
        if self._connection and not stays:
            self._connection.close()
            self._connection = None
        return answer

    def _connect(self) -> Connection:
        wire = self.host.socket(self.source)
        wire.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.habit == "held":
            # Only a packet of its own tells a waiting client that the connection is gone.
            wire.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL:
                wire.setsockopt(socket.IPPROTO_TCP, option, 1)
        wire.settimeout(PATIENCE * (10 if self.habit == "held" else 1))
        wire.bind((self.source, 0))
        wire.connect(self.target)
        return Connection(wire, self.protocol)
