"""What a case works with: a network, a cluster, one server, and ways to state what must hold."""
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import partial

from . import streams
from ..system import Failure, until
from .cluster import Cluster
from .peers import PORT, Connection, End, Peers, attempt, together
from .sites import Network, Site, Traits
from .streams import Stream

FRONT = 6000
BUSY = ("idle", "echo", "watch", "download", "upload")


class Lab:
    def __init__(self, protects: bool, ipv6: bool, interface: str) -> None:
        self.protects = protects
        self.network = Network(ipv6)
        self.cluster = Cluster(self.network, "on" if protects else "off", interface)
        self.peers = Peers()
        self.problems: list[str] = []
        self.notes: list[str] = []

    def sites(self, client: Traits = Traits(), server: Traits = Traits()) -> None:
        self.client, self.server = self.network.site(client), self.network.site(server)
        self.peers.serve(self.server.host, self.server.address)
        self.target = f"{self.server.address}:{PORT}"

    def start(self, *lines: str, client: Traits = Traits(), server: Traits = Traits()) -> None:
        """The usual set-up: one proxy, "app", with these lines."""
        self.sites(client, server)
        self.cluster.start([self.cluster.listen("app", FRONT, self.target, *lines)])

    def connect(self, count: int, port: int = FRONT, site: Site | None = None) -> list[Connection]:
        return [self.peers.connect((site or self.client).host, self.network.floating, port) for _ in range(count)]

    def streams(self, count: int, kinds: Sequence[str] = BUSY, port: int = FRONT) -> list[Stream]:
        return [Stream(each, kinds[i % len(kinds)]) for i, each in enumerate(self.connect(count, port))]

    def check(self, holds: object, problem: str) -> None:
        """The case goes on, so that one run shows all that is wrong."""
        if not holds:
            self.problems.append(problem)

    def expect_protected(self, count: int, when: str = "at first", seconds: float = 10) -> None:
        if self.protects and not until(seconds, lambda: self.cluster.protected() == (count, count)):
            self.problems.append("{}: {} of {} are protected, expected {count} of {count}\n{}".format(
                when, *self.cluster.protected(), self.cluster.reasons(), count=count))

    def allow_protection(self, count: int, seconds: float = 3) -> None:
        """Gives time for the handover where a connection may also stay with the balancer."""
        until(seconds, lambda: self.cluster.protected()[0] >= count)
        if self.protects:
            self.notes.append("{} of {} protected".format(*self.cluster.protected()))

    def expect_reason(self) -> None:
        def explained() -> bool:
            protected, total = self.cluster.protected()
            return protected == total or bool(self.cluster.reasons())

        self.check(not self.protects or until(10, explained), "status gives no reason for unprotected connections")

    def report(self, what: str, problems: Iterable[str], total: int) -> None:
        found = Counter(problem for problem in problems if problem)
        self.check(not found, f"{what}: {found.total()} of {total} failed: "
                   + ", ".join(f"{count} x {problem}" for problem, count in found.most_common()))

    def expect_all(self, what: str, actions: Sequence[Callable[[], object]]) -> None:
        """Runs the actions side by side. None may fail."""
        problems: list[str] = []

        def one(action: Callable[[], object]) -> None:
            problems.append(attempt(action))

        together(*(partial(one, action) for action in actions))
        self.report(what, problems, len(actions))

    def expect_alive(self, what: str, connections: Sequence[Connection]) -> None:
        self.expect_all(what, [each.exchange for each in connections])

    def expect_intact(self, what: str, running: list[Stream]) -> None:
        self.report(what, streams.finish(running), len(running))

    def expect_told(self, what: str, ends: Sequence[End], seconds: float = 15) -> None:
        """Each end gets a FIN or a reset, although it sends nothing."""
        def told(end: End) -> None:
            if (how := end.await_end(seconds)) not in ("eof", "reset"):
                raise Failure(f"{how} at the {end.side}")

        self.expect_all(what, [partial(told, end) for end in ends])

    def expect_sessions(self, what: str, proxy: str, server: str, count: int) -> None:
        node = self.cluster.await_active()
        until(10, lambda: node.stat(proxy, server, "scur") == str(count))
        found = node.stat(proxy, server, "scur")
        self.check(found == str(count), f"{what}: show stat has {found} sessions for {proxy}/{server}, not {count}")


def both_ends(connections: Iterable[Connection]) -> list[End]:
    return [end for each in connections for end in (each.client, each.server)]


@dataclass(frozen=True)
class Case:
    name: str
    play: Callable[[Lab], None]
    needs_protection: bool = False  # it asks for more than a plain proxy gives
    ipv6: bool = False
    interface: str = "eth0"
