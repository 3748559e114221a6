"""A client of `traffic` that holds thousands of TCP connections, replaces lost ones, and reports whenever asked."""
import asyncio
import contextlib
import itertools
import json
import random
import sys
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field

from ..network import Host
from ..system import now
from ..traffic import COMMAND, FAILURES, FLOWS, KINDS, PERIOD, REQUEST_PATIENCE, Remote, Tcp, WrongBytes, run

# Seconds until a silent connection counts as ended, and between two looks at all connections.
SILENCE, SWEEP = 10, 0.05
# Connections that are opened at a time, and idle ones that a sweep wakes. One machine plays all hosts.
OPENING, WAKING = 50, 150
TIMES = ("outage", "response", "gap", "late")


@dataclass
class Tally:
    """What happened in an interval. Failures are exceptions' names, and times are the longest, in seconds."""
    served: int = 0
    failed: list[str] = field(default_factory=list)
    ended: list[str] = field(default_factory=list)
    outage: float = 0  # between two responses on new connections
    response: float = 0  # on any connection
    gap: float = 0  # between two pieces of a flow, beyond the sender's pause
    late: float = 0  # the client itself

    def __add__(self, other: "Tally") -> "Tally":
        return Tally(**{name: (max(mine, theirs) if name in TIMES else mine + theirs)
                        for (name, mine), theirs in zip(vars(self).items(), vars(other).values())})

    def __str__(self) -> str:
        return (f"{self.served} served, {len(self.failed)} failed, {len(self.ended)} ended; "
                + ", ".join(f"{name} {1000 * getattr(self, name):.0f}" for name in TIMES) + " ms")


class _Crowd:
    def __init__(self, address: str) -> None:
        self.target, self.tally, self.served, self.asked = f"tcp@{address}", Tally(), now(), 0.0
        self.opening, self.tasks = asyncio.Semaphore(OPENING), asyncio.TaskGroup()
        self.alive: dict[Tcp, float] = {}  # when the last successful exchange began
        self.waiting: dict[Tcp, float] = {}  # when the current one began, oldest first
        self.idle: dict[Tcp, asyncio.Timeout] = {}  # likewise

    def note(self, name: str, seconds: float) -> None:
        setattr(self.tally, name, max(getattr(self.tally, name), seconds))

    async def request(self) -> None:
        connection, began = Tcp(self.target, "echo", random.randrange(PERIOD)), now()
        try:
            async with asyncio.timeout(REQUEST_PATIENCE):
                await connection.exchange()
            self.note("response", now() - began)
            self.note("outage", now() - self.served)
            self.served, self.tally.served = now(), self.tally.served + 1
        except FAILURES as error:
            self.tally.failed.append(type(error).__name__)
        connection.close()

    async def requests(self, interval: float) -> None:
        due = now()
        while True:
            self.tasks.create_task(self.request())
            await asyncio.sleep((due := max(due + interval, now())) - now())
            self.note("late", now() - due)

    async def hold(self, kind: str) -> None:
        while True:
            connection = Tcp(self.target, kind, random.randrange(PERIOD))
            try:
                async with self.opening, asyncio.timeout(REQUEST_PATIENCE):
                    await connection.exchange()
                self.alive[connection] = now()
                while True:
                    await self.pause(connection)
                    self.waiting[connection] = began = now()
                    await connection.exchange()
                    self.alive[connection] = self.waiting.pop(connection)
                    self.note("gap" if kind in FLOWS else "response", now() - began - FLOWS.get(kind, 0))
            except FAILURES as error:
                self.waiting.pop(connection, None)
                self.idle.pop(connection, None)
                if self.alive.pop(connection, None) or isinstance(error, WrongBytes):
                    self.tally.ended.append(type(error).__name__)
            connection.close()
            await asyncio.sleep(SWEEP)

    async def pause(self, connection: Tcp) -> None:
        """An idle connection reads meanwhile, so that it notices a close."""
        if connection.kind == "idle":
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(None) as self.idle[connection]:
                    await connection.read(1)
                    raise WrongBytes()
        elif seconds := KINDS[connection.kind][1]:
            await asyncio.sleep(seconds)

    async def sweep(self) -> None:
        """A timer for each exchange would cost more than the exchange."""
        while True:
            await asyncio.sleep(SWEEP)
            for connection in itertools.takewhile(lambda c: self.waiting[c] < now() - SILENCE, self.waiting):
                connection.reader.set_exception(TimeoutError())
            for connection in list(itertools.islice(self.idle, WAKING)):
                if self.alive[connection] < max(self.asked, now() - KINDS["idle"][1]):
                    self.idle.pop(connection).reschedule(0)

    async def run(self, interval: str, held: str) -> None:
        async with self.tasks:
            # The quiet ones first: beside the others, thousands would take long to open.
            counts = sorted(json.loads(held).items(), key=lambda item: "idle" not in item)
            holders = [self.hold(kind) for kind, count in counts for _ in range(count)]
            for work in self.requests(float(interval)), self.sweep(), *holders:
                self.tasks.create_task(work)
            while await asyncio.to_thread(sys.stdin.readline):
                self.asked = now()
                while min(self.alive.values(), default=self.asked) < self.asked:
                    await asyncio.sleep(SWEEP)
                self.note("outage", now() - self.served)
                print(json.dumps([asdict(self.tally), len(self.alive)]), flush=True)
                self.tally = Tally()


class Crowd(Remote):
    """`held` counts its long-lived connections by kind. At each interval it sends a request on a new one."""

    def __init__(self, host: Host, address: str, held: Mapping[str, int], interval: float) -> None:
        super().__init__(host, *COMMAND[:-1], __name__, address, str(interval), json.dumps(held))
        self.alive = 0

    def look(self) -> Tally:
        """All since the last look. First each open connection carries bytes again, or ends."""
        tally, self.alive = self._ask("look")
        return Tally(**tally)


if __name__ == "__main__":
    run(_Crowd(sys.argv[1]).run(*sys.argv[2:]))
