"""
Servers, and a client that checks every byte. Each byte is a function of its offset in a stream, so a wrong, lost or
repeated one shows. Both run as programs of their own; `serve` and `Client` start them.
"""
import asyncio
import contextlib
import functools
import json
import random
import resource
import socket
import ssl
import struct
import sys
import threading
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from .network import Host
from .system import CACHE, HERE, WORK, Failure, now, require

PORTS = {"tcp": 6443, "api": 6443, "http": 8080, "tls": 8443, "h2": 8444, "h3": 8445, "udp": 5353}
PERIOD = 1_000_003
PATTERN = random.Random(1).randbytes(PERIOD) * 2
# Time for one lost SYN, which TCP sends again after a second.
REQUEST_PATIENCE = 2
RETRANSMISSION = 0.2
# Bytes of an exchange, seconds between two, and seconds before each 20 kB are read. A watch only listens.
# "idle" stays below the example's time-out of 20 s.
KINDS = {"echo": (200, 0.1, 0), "bulk": (60_000, 0.25, 0), "watch": (200, 0, 0), "idle": (200, 10, 0),
         "slow": (200_000, 0.1, 0.1), "pausing": (40_000, 0.1, 2),
         "stream": (64, 0, 0), "trickle": (64, 0, 0), "busy": (1, 0.005, 0), "upload": (4096, 0, 0)}
# Kinds that flow without requests, and the seconds between two pieces. The client sends an upload, and reads its echo.
FLOWS = {"watch": 0.1, "stream": 0.01, "trickle": 0.5, "upload": 0.005}
USUAL = ("echo", "bulk", "watch", "idle")
PORTION = 20_000
# While this file exists, servers let each new connection wait: longer than a health check does, but not a client.
SLOW, SLOW_SECONDS = WORK / "slow", 1.3
# If this file exists when the servers start, their TCP port is a Kubernetes API's: it has TLS and responds to /readyz.
API_PEM = WORK / "api.pem"
COMMAND = ["env", f"PYTHONPATH={HERE.parent}", sys.executable, "-B", "-m", "lab.traffic"]
WITH_AIOQUIC = str(CACHE / "aioquic/bin/python")
Reader = asyncio.StreamReader
Writer = asyncio.StreamWriter


class WrongBytes(Exception):
    pass


FAILURES = (OSError, WrongBytes, asyncio.IncompleteReadError, asyncio.LimitOverrunError)


@dataclass
class Lasting:
    """A long-lived connection. `why` it has ended: "hangs", or an exception's name. `wait` is its longest exchange."""
    target: str
    protocol: str
    kind: str
    opened: float = 0
    ended: float = 0
    why: str = ""
    wait: float = 0
    port: int = 0  # the client's own, of its latest TCP connection


@dataclass
class Seen:
    """All that a client saw. Times are those of the monotonic clock."""
    interval: float  # between two requests to one target
    served: dict[str, list[float]]
    end: float = 0
    failed: list[tuple[float, str]] = field(default_factory=list)
    connections: list[Lasting] = field(default_factory=list)
    stalls: list[tuple[float, float]] = field(default_factory=list)
    # Target and start of each request that failed, or took long enough for a retransmission.
    delayed: list[tuple[str, float]] = field(default_factory=list)


def piece(offset: int, length: int) -> bytes:
    return PATTERN[offset % PERIOD:offset % PERIOD + length]


async def _flow(reader: Reader, writer: Writer, kind: str, offset: int) -> None:
    with contextlib.suppress(OSError):
        while not reader.at_eof():
            writer.write(piece(offset, KINDS[kind][0]))
            offset += KINDS[kind][0]
            await writer.drain()
            await asyncio.sleep(FLOWS[kind])


async def _serve_tcp(reader: Reader, writer: Writer) -> None:
    if (line := await reader.readline()).startswith(b"GET /"):
        while (await reader.readline()).strip():
            pass
        return writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok")
    kind, offset = line.decode().split()
    if kind in FLOWS and kind != "upload":
        return await _flow(reader, writer, kind, int(offset))
    while data := await reader.read(1 << 18):
        writer.write(data)
        await writer.drain()


async def _serve_http(reader: Reader, writer: Writer) -> None:
    while True:
        if (path := (await reader.readuntil(b"\r\n\r\n")).decode().split()[1]) == "/":
            # As `buoy drill` asks.
            return writer.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
        _, kind, offset = path.split("/")
        length = 10**9 if kind == "watch" else KINDS[kind][0]
        headers = b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n" % length
        if kind == "watch":
            writer.write(headers)
            return await _flow(reader, writer, kind, int(offset))
        writer.write(headers + piece(int(offset), length))


def _echo(server: socket.socket) -> None:
    with contextlib.suppress(OSError):
        server.sendto(*server.recvfrom(2048))


async def _servers(tcp_port: str, http_port: str, *addresses: str) -> None:
    async def guarded(handler: Callable[[Reader, Writer], Awaitable[None]], reader: Reader, writer: Writer) -> None:
        # Health checks send nothing, and clients are cut off on purpose.
        with contextlib.suppress(*FAILURES, ValueError):
            if SLOW.exists():
                await asyncio.sleep(SLOW_SECONDS)
            await handler(reader, writer)
        writer.close()

    api = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER) if API_PEM.exists() else None
    if api:
        api.load_cert_chain(API_PEM)
    for handler, port, tls in (_serve_tcp, tcp_port, api), (_serve_http, http_port, None):
        await asyncio.start_server(functools.partial(guarded, handler), addresses or None, int(port), backlog=1024,
                                   ssl=tls)
    for address in addresses:
        server = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
        server.bind((address, int(tcp_port)))
        asyncio.get_running_loop().add_reader(server, _echo, server)
    print("ready", flush=True)
    await asyncio.Event().wait()


class _Unprocessed(OSError):
    """A close between two requests can cross the next one, so clients send it again (RFC 9112, 9.3.1; 9113, 8.7)."""


class Tcp:
    """One client's connection, with or without TLS. What is under test is the bytes, not the certificate."""

    def __init__(self, target: str, kind: str, offset: int) -> None:
        self.protocol, self.address = target.split("@")
        self.kind, self.offset, self.exchanges, self.port = kind, offset, 0, 0
        self.length, _, self.hesitation = KINDS[kind]

    @staticmethod
    @functools.cache
    def tls(protocol: str) -> ssl.SSLContext | None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_alpn_protocols(["h2"] * (protocol == "h2"))
        return context if protocol in ("tls", "h2", "api") else None

    async def connect(self) -> None:
        self.reader, self.writer = await asyncio.open_connection(
            self.address, PORTS[self.protocol], ssl=self.tls(self.protocol), limit=4096)
        self.port = self.writer.get_extra_info("sockname")[1]
        if self.hesitation:
            self.writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8192)

    async def exchange(self) -> None:
        if not self.exchanges:
            await self.connect()
        self.exchanges += 1
        try:
            if self.kind not in FLOWS or self.exchanges == 1:
                await self.request()
        except _Unprocessed:
            if self.exchanges == 1:
                raise
            self.close()
            return await self.exchange()
        for done in range(0, self.length, PORTION):
            if self.hesitation:
                await asyncio.sleep(self.hesitation)
            if await self.read(size := min(PORTION, self.length - done)) != piece(self.offset + done, size):
                raise WrongBytes()
        self.offset += self.length

    async def request(self) -> None:
        greeting = f"{self.kind} {self.offset}\n".encode() * (self.exchanges == 1)
        self.writer.write(greeting + piece(self.offset, self.length) * (self.kind not in FLOWS))
        if self.kind == "upload":
            self.sender = asyncio.create_task(_flow(self.reader, self.writer, self.kind, self.offset))

    async def read(self, size: int) -> bytes:
        return await self.reader.readexactly(size)

    def close(self) -> None:
        if self.exchanges:
            self.writer.close()
        self.exchanges = 0


class _Http1(Tcp):
    is_last = False

    async def request(self) -> None:
        if self.exchanges > 1 and (self.is_last or self.reader.at_eof()):
            raise _Unprocessed()
        self.writer.write(f"GET /{self.kind}/{self.offset} HTTP/1.1\r\nhost: lab\r\n\r\n".encode())
        try:
            headers = await self.reader.readuntil(b"\r\n\r\n")
        except asyncio.IncompleteReadError as error:
            raise error if error.partial else _Unprocessed() from None
        if not headers.startswith(b"HTTP/1.1 200"):
            raise OSError(headers[:12].decode(errors="replace"))
        self.is_last = b"connection: close" in headers.lower()


class _Http2(Tcp):
    """One stream at a time, with windows that never close. python3-h2 would cost ten times the CPU time."""
    DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
    ACK, WHOLE_REQUEST, STATUS_200, WIDE = 1, 5, 0x88, (1 << 30).to_bytes(4, "big")

    def send(self, kind: int, flags: int, payload: bytes, stream: int = 0) -> None:
        self.writer.write(struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload)

    async def next_of(self, wanted: int) -> bytes:
        while True:
            first, flags, _ = struct.unpack(">IBI", await self.reader.readexactly(9))
            kind, payload = first & 255, await self.reader.readexactly(first >> 8)
            if kind == wanted:
                return payload
            self.is_leaving |= kind == self.GOAWAY
            if kind in (self.SETTINGS, self.PING) and not flags & self.ACK:
                self.send(kind, self.ACK, payload * (kind == self.PING))
            elif kind == self.RST_STREAM:
                raise ConnectionResetError()

    async def request(self) -> None:
        if self.exchanges == 1:
            self.is_leaving: bool = False
            self.writer.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            self.send(self.SETTINGS, 0, b"\0\4" + self.WIDE)
            self.send(self.WINDOW_UPDATE, 0, self.WIDE)
        if self.is_leaving or self.writer.is_closing() and not self.reader.exception():
            raise _Unprocessed()
        path, self.body = f"/{self.kind}/{self.offset}".encode(), b""
        get = b"\x82\x87\1\3lab\4%c%s" % (len(path), path)
        self.send(self.HEADERS, self.WHOLE_REQUEST, get, 2 * self.exchanges - 1)
        try:
            headers = await self.next_of(self.HEADERS)
        except FAILURES as error:
            raise _Unprocessed() if self.is_leaving else error from None
        if self.STATUS_200 not in headers[:4]:
            raise OSError("the status is not 200")

    async def read(self, size: int) -> bytes:
        while len(self.body) < size:
            self.body += await self.next_of(self.DATA)
        data, self.body = self.body[:size], self.body[size:]
        return data


class _Http3(Tcp):
    async def connect(self) -> None:
        from .http3 import Connection
        self.quic = Connection(self.address, PORTS["h3"])
        self.reader = self.quic.body

    async def request(self) -> None:
        if self.quic.is_leaving:
            raise _Unprocessed()
        self.quic.ask(f"/{self.kind}/{self.offset}")

    def close(self) -> None:
        if self.exchanges:
            self.quic.close()
        self.exchanges = 0


class _Udp(Tcp):
    """A query and its echo. It is not repeated, so each lost datagram shows."""

    async def exchange(self) -> None:
        await asyncio.sleep(FLOWS.get(self.kind, 0))
        with socket.socket(socket.AF_INET6 if ":" in self.address else socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.setblocking(False)
            s.connect((self.address, PORTS["udp"]))
            s.send(query := piece(self.offset, 200))
            if await asyncio.wait_for(asyncio.get_running_loop().sock_recv(s, 2048), REQUEST_PATIENCE / 2) != query:
                raise WrongBytes()


class _Load:
    """A request on a new connection at each tick, to each target in turn, beside long-lived connections."""

    def __init__(self, interval: str, *targets: str) -> None:
        self.interval, self.targets, self.dice = float(interval), targets, random.Random(1)
        self.seen = Seen(self.interval * len(targets), {target: [] for target in targets})
        self.tasks: set[asyncio.Task[None]] = set()
        self.ending = asyncio.get_running_loop().create_future()
        self.holding = False

    def start(self, coroutine: Coroutine[Any, Any, None]) -> None:
        self.tasks.add(task := asyncio.create_task(coroutine))
        task.add_done_callback(self.tasks.discard)

    def connection(self, target: str, kind: str) -> Tcp:
        protocols = {"http": _Http1, "h2": _Http2, "h3": _Http3, "udp": _Udp}
        return protocols.get(target.split("@")[0], Tcp)(target, kind, self.dice.randrange(PERIOD))

    async def long_lived(self, target: str, kind: str) -> None:
        connection = self.connection(target, kind)
        self.seen.connections.append(record := Lasting(target, connection.protocol, kind))
        try:
            while True:
                is_last, began = self.ending.done(), now()
                try:
                    await connection.exchange()
                finally:
                    record.wait = max(record.wait, now() - began)
                record.opened, record.port = record.opened or now(), connection.port
                # A watch has shown that it lives only by bytes that it had to wait for.
                if is_last and (kind != "watch" or now() - began > FLOWS[kind] / 10):
                    break
                if pause := KINDS[kind][1]:
                    await asyncio.wait([self.ending], timeout=pause)
        except asyncio.CancelledError:
            record.ended, record.why = began, "hangs"
        except FAILURES as error:
            record.ended, record.why = now(), type(error).__name__
        connection.close()

    async def request(self, target: str) -> None:
        connection, began = self.connection(target, "echo"), now()
        try:
            await asyncio.wait_for(connection.exchange(), REQUEST_PATIENCE)
            self.seen.served[target].append(now())
            if now() - began >= RETRANSMISSION:
                self.seen.delayed.append((target, began))
        except FAILURES as error:
            self.seen.failed.append((began, type(error).__name__))
            self.seen.delayed.append((target, began))
        connection.close()

    async def ticks(self) -> None:
        tick = 0
        while not self.ending.done() and not self.holding:
            self.start(self.request(self.targets[tick % len(self.targets)]))
            tick, due = tick + 1, now() + self.interval
            await asyncio.sleep(self.interval)
            if now() - due > self.interval:
                self.seen.stalls.append((due, now()))

    async def run(self) -> None:
        self.start(self.ticks())
        while (order := (await asyncio.to_thread(sys.stdin.readline)).split() or ["end", "0"])[0] != "end":
            self.holding |= order[0] == "hold"
            for record in self.seen.connections if order[0] == "forget" else ():
                record.wait = 0
            for target in self.targets:
                for kind in order[1:]:
                    self.start(self.long_lived(target, kind))
            await asyncio.sleep(0)
            print(json.dumps(dict(served=min((times or [0])[-1] for times in self.seen.served.values()),
                                  failed=max((at for at, _ in self.seen.failed), default=0),
                                  opening=sum(not c.opened and not c.ended for c in self.seen.connections))),
                  flush=True)
        self.seen.end = now()
        self.ending.set_result(None)
        patience = max(float(order[1]), REQUEST_PATIENCE + 0.5)
        for task in (await asyncio.wait(self.tasks, timeout=patience))[1] if self.tasks else ():
            task.cancel()
            await asyncio.wait([task])
        print(json.dumps(asdict(self.seen)), flush=True)


def serve(host: Host, *addresses: str, tcp: int = PORTS["tcp"], http: int = PORTS["http"]) -> None:
    """Without addresses it listens on all, but not for UDP."""
    output = host.spawn(*COMMAND, "servers", str(tcp), str(http), *addresses, own_cpu_share=True).stdout
    if not output or output.readline() != "ready\n":
        raise Failure(f"the servers on {host.name} do not start")


class Remote:
    """A client's process, which responds to each line with JSON."""

    def __init__(self, host: Host, *command: str) -> None:
        self._process, self._lock = host.spawn(*command, own_cpu_share=True), threading.Lock()

    def _ask(self, order: str) -> Any:
        with self._lock:
            print(order, file=self._process.stdin, flush=True)
            if not self._process.stdout or not (line := self._process.stdout.readline()):
                raise Failure("the client has exited")
        return json.loads(line)


class Client(Remote):
    """Targets are PROTOCOL@ADDRESS."""

    def __init__(self, host: Host, targets: Sequence[str], interval: float = 0.02) -> None:
        python = WITH_AIOQUIC if any(target.startswith("h3@") for target in targets) else sys.executable
        super().__init__(host, *COMMAND[:2], python, *COMMAND[3:], "client", str(interval), *targets)

    def unserved(self) -> float:
        """Seconds since the last response from the target that has been silent longest."""
        served = float(self._ask("state")["served"])
        return now() - served

    def faultless(self) -> float:
        """Seconds since the last request began that has failed."""
        failed = float(self._ask("state")["failed"])
        return now() - failed

    def open(self, kinds: Sequence[str] = USUAL, wait: bool = True) -> None:
        """One more long-lived connection of each kind to each target."""
        self._ask(" ".join(["open", *kinds]))
        require(20, lambda: not wait or not self._ask("state")["opening"], "the client's connections are open", 0.05)

    def forget_waits(self) -> None:
        """Before an event. On a busy machine the first exchange over HTTP/3 takes seconds, which is no hang."""
        self._ask("forget")

    def hold(self) -> None:
        """No more requests. Only the long-lived connections go on."""
        self._ask("hold")

    def end(self, seconds: float = 0) -> Seen:
        """Tries each connection once more, for that long at most."""
        seen = self._ask(f"end {seconds}")
        return Seen(**seen | {"connections": [Lasting(**each) for each in seen["connections"]]})


def run(main: Coroutine[Any, Any, None]) -> None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    asyncio.run(main)


async def _main(role: str, *arguments: str) -> None:
    await (_servers(*arguments) if role == "servers" else _Load(*arguments).run())


if __name__ == "__main__":
    run(_main(*sys.argv[1:]))
