"""Clients and servers that are cheap enough for thousands of requests a second. Each runs in a process of its own."""
import contextlib
import dataclasses
import heapq
import itertools
import multiprocessing
import random
import resource
import select
import socket
from collections.abc import Callable, Iterator, Sequence
from multiprocessing.connection import Connection
from typing import Any

from ..network import Host
from ..system import now

REQUEST = b"GET /status HTTP/1.1\r\nhost: api.example\r\nuser-agent: lab\r\naccept: */*\r\n\r\n"
RESPONSE = b"HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n" + 100 * b"x"
# Shorter than the second after which a SYN is repeated, so a lost one counts.
PATIENCE = 0.9
IP_BIND_ADDRESS_NO_PORT, BATCH = 24, 100
Target = tuple[str, int]


def start(host: Host, work: Callable[..., None], *arguments: Any) -> Connection:
    """Runs one of the functions below on a host. The sandbox ends it."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    ours, theirs = multiprocessing.Pipe()
    with host.entered():
        multiprocessing.get_context("fork").Process(target=work, args=(theirs, *arguments), daemon=True).start()
    theirs.close()
    return ours


def read(peer: socket.socket) -> bytes:
    try:
        return peer.recv(4096)
    except OSError:
        return b""


def serve(pipe: Connection, port: int) -> None:
    listener, poll, clients = socket.create_server(("", port), backlog=4096, reuse_port=True), select.epoll(), {}
    poll.register(listener, select.EPOLLIN)
    pipe.send("listening")
    while True:
        for fd, _ in poll.poll():
            with contextlib.suppress(OSError):
                if fd == listener.fileno():
                    client, _ = listener.accept()
                    clients[client.fileno()] = client
                    poll.register(client, select.EPOLLIN)
                elif read(clients[fd]):
                    clients[fd].send(RESPONSE)
                else:
                    clients.pop(fd).close()


def bound(source: str) -> socket.socket:
    client = socket.socket()
    client.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
    client.bind((source, 0))
    return client


def hold(pipe: Connection, source: str, targets: Sequence[Target], count: int) -> None:
    """Keeps idle connections. Responds to "open" with how many got no end, and to "served" with how many work."""
    def served(batch: list[socket.socket]) -> int:
        for client in batch:
            with contextlib.suppress(OSError):
                client.send(REQUEST)
        return sum(read(client).startswith(RESPONSE[:12]) for client in batch)

    batches = [[bound(source) for _ in range(min(BATCH, count - opened))] for opened in range(0, count, BATCH)]
    poll, target = select.epoll(), itertools.cycle(targets)
    for batch in batches:
        for client in batch:
            client.settimeout(10)
            client.connect(next(target))
            poll.register(client, select.EPOLLIN)
        assert served(batch) == len(batch)
    while True:
        pipe.send(sum(map(served, batches)) if pipe.recv() == "served" else count - len(poll.poll(0, count)))


@dataclasses.dataclass(frozen=True)
class Traffic:
    port: int
    per_second: int
    keeps_alive: bool = False
    # A connection stays open for up to so many seconds after its response.
    lasts: float = 0
    # So many kept connections take turns, and each hundredth request replaces the oldest.
    watches: int = 0


@dataclasses.dataclass
class Result:
    seconds: list[float] = dataclasses.field(default_factory=list)
    # When each request began that failed.
    failed: list[float] = dataclasses.field(default_factory=list)


class Requests:
    """They begin at a fixed rate, however slow the responses are."""

    def __init__(self, routes: Iterator[tuple[str, Target]], traffic: Traffic) -> None:
        self.routes, self.traffic, self.poll, self.result = routes, traffic, select.epoll(), Result()
        self.waiting: dict[int, tuple[socket.socket, float]] = {}
        self.lasting: list[tuple[float, int, socket.socket]] = []
        self.idle: list[socket.socket] = []
        self.random, self.numbers = random.Random(1), itertools.count()

    def begin(self) -> None:
        began, watches = now(), self.traffic.watches
        if watches and len(self.idle) + len(self.waiting) >= watches and next(self.numbers) % 100 == 0:
            self.idle.pop(0).close()
        if self.idle and len(self.idle) + len(self.waiting) >= watches:
            client = self.idle.pop(0 if watches else -1)
            client.send(REQUEST)
            self.poll.register(client, select.EPOLLIN)
        else:
            source, target = next(self.routes)
            client = bound(source)
            client.setblocking(False)
            client.connect_ex(target)
            self.poll.register(client, select.EPOLLOUT)
        self.waiting[client.fileno()] = client, began

    def turn(self, seconds: float = 0.001) -> None:
        for fd, events in self.poll.poll(seconds):
            if events == select.EPOLLOUT:
                self.poll.modify(fd, select.EPOLLIN)
                with contextlib.suppress(OSError):
                    self.waiting[fd][0].send(REQUEST)
            else:
                self.end(fd, read(self.waiting[fd][0]).startswith(RESPONSE[:12]))
        while self.waiting and now() - self.waiting[oldest := next(iter(self.waiting))][1] > PATIENCE:
            self.end(oldest, False)
        while self.lasting and self.lasting[0][0] <= now():
            heapq.heappop(self.lasting)[2].close()

    def end(self, fd: int, is_served: bool) -> None:
        client, began = self.waiting.pop(fd)
        self.poll.unregister(fd)
        if is_served:
            self.result.seconds.append(now() - began)
        else:
            self.result.failed.append(began)
        if is_served and self.traffic.keeps_alive:
            self.idle.append(client)
        else:
            heapq.heappush(self.lasting, (now() + self.random.uniform(0, self.traffic.lasts), fd, client))


def request(pipe: Connection, sources: Sequence[str], addresses: Sequence[str], traffic: Traffic) -> None:
    """Goes on until anything is sent to it, and then responds with its Result."""
    targets = itertools.cycle([(address, traffic.port) for address in addresses])
    requests, due = Requests(zip(itertools.cycle(sources), targets), traffic), now()
    while not select.select([pipe], [], [], 0)[0]:
        for _ in range(int((now() - due) * traffic.per_second)):
            requests.begin()
            due += 1 / traffic.per_second
        requests.turn(max(0.001, due + 1 / traffic.per_second - now()))
    while requests.waiting:
        requests.turn()
    pipe.send(requests.result)


def finish(requests: Connection) -> Result:
    requests.send("end")
    result: Result = requests.recv()
    return result


def count(holders: Sequence[Connection], what: str) -> int:
    for holder in holders:
        holder.send(what)
    return sum(int(holder.recv()) for holder in holders)
