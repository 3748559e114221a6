"""Servers, and a client that checks every byte.

    traffic.py servers ADDRESS...
    traffic.py client PROTOCOL@ADDRESS...

The client makes a request on a new connection every 20 ms, to each target in turn, and probes who owns the addresses.
It takes orders on standard input: "open" (one more set of long-lived connections), "hold" (no more requests; only those
connections go on), "state", and "end SECONDS" (tries each connection once more, waits that long at most, and prints all
that it saw).
Each byte is a function of its offset in a stream, so a wrong, lost or repeated one shows.
"""
import asyncio
import functools
import json
import random
import socket
import ssl
import sys
import time

from configurations import PORTS
from owners import Owners

PERIOD = 1_000_003
PATTERN = random.Random(1).randbytes(PERIOD) * 2
# More requests would load two CPUs so much, with six cells at a time, that the load shows as outages.
INTERVAL = 0.02
# Time for one lost SYN, which TCP sends again after a second.
REQUEST_PATIENCE = 2
# Bytes of an exchange, and seconds between two. A watch only listens; "idle" stays below the example's 20 s timeout.
KINDS = {"echo": (200, 0.1), "bulk": (60_000, 0.25), "watch": (200, 0), "idle": (200, 10)}
WATCH_PAUSE, HTTP_BODY = 0.1, 3000
now = time.monotonic


def piece(offset, length):
    return PATTERN[offset % PERIOD:offset % PERIOD + length]


class WrongBytes(Exception):
    pass


FAILURES = (OSError, WrongBytes, asyncio.IncompleteReadError, asyncio.LimitOverrunError)


async def send_watch(reader, writer, offset):
    while not reader.at_eof():
        writer.write(piece(offset, KINDS["watch"][0]))
        offset += KINDS["watch"][0]
        await writer.drain()
        await asyncio.sleep(WATCH_PAUSE)


async def serve_tcp(reader, writer):
    kind, offset = (await reader.readline()).split()
    if kind == b"watch":
        return await send_watch(reader, writer, int(offset))
    while data := await reader.read(1 << 18):
        writer.write(data)
        await writer.drain()


async def serve_http(reader, writer):
    while True:
        _, kind, offset = (await reader.readuntil(b"\r\n\r\n")).split()[1].split(b"/")
        if kind == b"watch":
            writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: 1000000000\r\n\r\n")
            return await send_watch(reader, writer, int(offset))
        writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n" % HTTP_BODY + piece(int(offset), HTTP_BODY))


async def servers(addresses):
    async def serve(handler, reader, writer):
        try:
            await handler(reader, writer)
        except (*FAILURES, ValueError):
            pass  # health checks send nothing, and clients are cut off on purpose
        writer.close()

    for handler, protocol in (serve_tcp, "tcp"), (serve_http, "http"):
        await asyncio.start_server(functools.partial(serve, handler), addresses, PORTS[protocol], backlog=1024)
    print("ready", flush=True)
    await asyncio.Event().wait()


class Connection:
    # The certificate is made for each lab. What is under test is the bytes.
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE

    def __init__(self, target, kind, offset):
        self.protocol, self.address = target.split("@")
        self.kind, self.offset, self.reader, self.writer = kind, offset, None, None

    async def exchange(self):
        length, is_new = KINDS[self.kind][0], self.writer is None
        is_request = self.protocol == "http" and self.kind != "watch"
        if is_request and not is_new and self.reader.at_eof():
            self.close()
            is_new = True
        if is_new:
            self.reader, self.writer = await asyncio.open_connection(
                self.address, PORTS[self.protocol], ssl=self.tls if self.protocol == "tls" else None, limit=1 << 19)
        headers = b""
        if self.protocol != "http":
            greeting = f"{self.kind} {self.offset}\n".encode() if is_new else b""
            self.writer.write(greeting + (b"" if self.kind == "watch" else piece(self.offset, length)))
        elif is_request or is_new:
            self.writer.write(f"GET /{self.kind}/{self.offset} HTTP/1.1\r\nhost: lab\r\n\r\n".encode())
            try:
                headers = await self.reader.readuntil(b"\r\n\r\n")
            except asyncio.IncompleteReadError as error:
                if is_new or error.partial:
                    raise
                # A close between two requests can cross the next one, so HTTP clients send it again (RFC 9112, 9.3.1).
                self.close()
                return await self.exchange()
            if not headers.startswith(b"HTTP/1.1 200"):
                raise OSError(headers[:12].decode(errors="replace"))
            length = HTTP_BODY if is_request else length
        if await self.reader.readexactly(length) != piece(self.offset, length):
            raise WrongBytes()
        self.offset += length
        if is_request and b"connection: close" in headers.lower():
            self.close()

    def state(self):
        """For the logs of a hang: the port, TCP's state and retransmissions, and the bytes that wait to be read."""
        try:
            own = self.writer.get_extra_info("socket")
            state, _, retransmissions = own.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 3)
            return own.getsockname()[1], state, retransmissions, repr(self.reader)
        except (AttributeError, OSError) as error:
            return repr(error), repr(self.reader)

    def close(self):
        if self.writer:
            self.writer.close()
        self.writer = None


class Client:
    def __init__(self, targets):
        self.targets, self.ending, self.dice = targets, asyncio.Event(), random.Random(1)
        self.owners = Owners(dict.fromkeys(target.split("@")[1] for target in targets))
        self.served = {target: [] for target in targets}
        self.connections, self.failed, self.stalls, self.tasks = [], [], [], set()
        self.holding = False

    def start(self, coroutine):
        self.tasks.add(task := asyncio.create_task(coroutine))
        task.add_done_callback(self.tasks.discard)

    async def long_lived(self, target, kind):
        connection = Connection(target, kind, self.dice.randrange(PERIOD))
        record = dict(target=target, protocol=connection.protocol, kind=kind, opened=None, ended=None, why=None, wait=0)
        self.connections.append(record)
        try:
            while True:
                is_last, began = self.ending.is_set(), now()
                try:
                    await connection.exchange()
                finally:
                    record["wait"] = max(record["wait"], now() - began)
                record["opened"] = record["opened"] or now()
                # A watch has shown that it lives only by bytes that it had to wait for.
                if is_last and (kind != "watch" or now() - began > WATCH_PAUSE / 10):
                    break
                if pause := KINDS[kind][1]:
                    await asyncio.wait([self.ended], timeout=pause)
        except asyncio.CancelledError:
            record.update(ended=began, why="hangs", socket=connection.state())
        except FAILURES as error:
            record.update(ended=now(), why=type(error).__name__)
        connection.close()

    async def request(self, target):
        connection, began = Connection(target, "echo", self.dice.randrange(PERIOD)), now()
        try:
            await asyncio.wait_for(connection.exchange(), REQUEST_PATIENCE)
            self.served[target].append(now())
        except (*FAILURES, asyncio.TimeoutError) as error:
            self.failed.append((began, type(error).__name__))
        connection.close()

    async def ticks(self):
        tick = 0
        while not self.ending.is_set() and not self.holding:
            self.start(self.request(self.targets[tick % len(self.targets)]))
            self.owners.probe()
            tick, due = tick + 1, now() + INTERVAL
            await asyncio.sleep(INTERVAL)
            if now() - due > INTERVAL:
                self.stalls.append((due, now()))

    def state(self):
        return dict(owners=self.owners.current(), served=min((t or [0])[-1] for t in self.served.values()),
                    opening=sum(not c["opened"] and not c["ended"] for c in self.connections))

    async def run(self):
        self.ended = asyncio.create_task(self.ending.wait())
        self.start(self.ticks())
        while (order := (await asyncio.to_thread(sys.stdin.readline)).split() or ["end", 0])[0] != "end":
            self.holding |= order[0] == "hold"
            for target in self.targets if order[0] == "open" else ():
                for kind in KINDS:
                    self.start(self.long_lived(target, kind))
            await asyncio.sleep(0)
            print(json.dumps(self.state()), flush=True)
        end = now()
        self.ending.set()
        for task in (await asyncio.wait(self.tasks, timeout=max(float(order[1]), REQUEST_PATIENCE + 0.5)))[1]:
            task.cancel()
            await asyncio.wait([task])
        print(json.dumps(dict(end=end, interval=INTERVAL * len(self.targets), served=self.served, failed=self.failed,
                              connections=self.connections, owners=self.owners.history, stalls=self.stalls)),
              flush=True)


async def main(role, *arguments):
    await (servers(arguments) if role == "servers" else Client(arguments).run())


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
