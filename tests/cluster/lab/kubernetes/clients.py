"""Watches and requests from several places, and what they have noticed of an event."""
import contextlib
import http.client
import itertools
import re
import ssl
import threading
import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from ..network import Host
from ..system import now, until

PORT, WATCHES_EACH, REQUEST_PAUSE, PATIENCE = 6443, 3, 0.05, 5
# Kubernetes renews some Lease every two seconds.
WATCH = "/apis/coordination.k8s.io/v1/leases?watch=true"


@dataclass(frozen=True)
class Endpoint:
    address: str
    tls: ssl.SSLContext

    def get(self, host: Host, path: str) -> ssl.SSLSocket:
        """The connection, after the beginning of a good response. Raises OSError."""
        with contextlib.ExitStack() as on_failure:
            connection = on_failure.enter_context(self.tls.wrap_socket(host.socket(self.address)))
            connection.settimeout(PATIENCE)
            connection.connect((self.address, PORT))
            connection.sendall(f"GET {path} HTTP/1.1\r\nHost: kubernetes\r\n\r\n".encode())
            if not (head := connection.recv(4096)).startswith(b"HTTP/1.1 200"):
                raise ConnectionError(f"the response is {head[:40]!r}")
            on_failure.pop_all()
        return connection

    def server(self, host: Host) -> str:
        """The node whose API server responds; empty: none does."""
        try:
            with self.get(host, "/version") as connection:
                return server_of(connection)
        except OSError:
            return ""


def client_context() -> ssl.SSLContext:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    return tls


def metrics(host: Host, address: str) -> str:
    """What Prometheus gets from a node; empty: nothing."""
    with host.entered(), contextlib.closing(http.client.HTTPConnection(address, 9664, PATIENCE)) as connection:
        try:
            connection.request("GET", "/metrics")
            return connection.getresponse().read().decode()
        except OSError:
            return ""


def server_of(connection: ssl.SSLSocket) -> str:
    """An API server's certificate has its node's name."""
    return str(re.findall(rb"\x03(cp\d)", connection.getpeercert(True) or b"")[0].decode())


class Watch:
    """It only listens, so it learns of an end only if somebody tells it."""

    def __init__(self, endpoint: Endpoint, host: Host, node: str) -> None:
        self.connection = endpoint.get(host, WATCH)
        self.place, self.node, self.server = host.name, node, server_of(self.connection)
        self.heard, self.has_ended, self.is_wanted = now(), False, True
        threading.Thread(target=self._listen, daemon=True).start()

    def __repr__(self) -> str:
        return f"{self.place} to {self.server}"

    def _listen(self) -> None:
        self.connection.settimeout(None)
        with self.connection, contextlib.suppress(OSError):
            while (data := self.connection.recv(1 << 16)) and self.is_wanted and not data.endswith(b"0\r\n\r\n"):
                self.heard = now()
        self.has_ended = True


@dataclass(frozen=True)
class Outcome:
    """`outage` is the longest time in which no request from outside succeeded."""
    outage: float
    requests: int
    failed: list[str]
    watches: int
    ended: list[Watch]
    hanging: list[Watch]

    def needless(self, lost_servers: Collection[str]) -> list[Watch]:
        return [watch for watch in self.ended if watch.server not in lost_servers]

    def __str__(self) -> str:
        return (f"outage {self.outage:.2f} s, {len(self.failed)} of {self.requests} requests failed, "
                f"{len(self.ended)} of {self.watches} watches ended, {len(self.hanging)} hang")


class Clients:
    """`places` are hosts with the nodes that they die with. The first is outside, and sends most requests."""

    def __init__(self, endpoint: Endpoint, places: Mapping[Host, str]) -> None:
        self._endpoint, self._places, self._outside = endpoint, places, next(iter(places))
        self.watches = [Watch(endpoint, host, node) for host, node in places.items() for _ in range(WATCHES_EACH)]
        self._results: list[tuple[Host, float, str]] = []
        self._done, self._began = threading.Event(), now()
        self._sender = threading.Thread(target=self._send, daemon=True)
        self._sender.start()

    def _send(self) -> None:
        threads = []
        for turn in itertools.takewhile(lambda _: not self._done.is_set(), itertools.count()):
            for host in [self._outside] + [list(self._places)[turn // 2 % len(self._places)]] * (turn % 2):
                threads.append(threading.Thread(target=self._request, args=[host], daemon=True))
                threads[-1].start()
            time.sleep(REQUEST_PAUSE)
        for thread in threads:
            thread.join()

    def _request(self, host: Host) -> None:
        began, error = now(), ""
        try:
            self._endpoint.get(host, "/version").close()
        except OSError as failure:
            error = f"{host.name} at {began - self._began:.2f} s: {failure}"
        self._results.append((host, now(), error))

    def finish(self, lost_nodes: Collection[str] = (), seconds: float = 10) -> Outcome:
        """Clients that died with their node do not count. A watch hangs if it gets nothing for so long."""
        end = now()
        self._done.set()
        watches = [watch for watch in self.watches if watch.node not in lost_nodes]

        def silent() -> list[Watch]:
            return [watch for watch in watches if not watch.has_ended and watch.heard < end]

        until(seconds, lambda: not silent())
        hanging = silent()
        self._sender.join()
        results = [result for result in self._results if self._places[result[0]] not in lost_nodes]
        good = [at for host, at, error in results if host is self._outside and not error and at < end]
        outcome = Outcome(max(b - a for a, b in itertools.pairwise(sorted([self._began, *good, end]))), len(results),
                          [error for _, _, error in results if error], len(watches),
                          [watch for watch in watches if watch.has_ended], hanging)
        for watch in self.watches:
            watch.is_wanted = False
        return outcome
