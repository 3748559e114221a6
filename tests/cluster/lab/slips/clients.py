"""A site's usual clients. Unlike those of `traffic`, they verify the certificate and can use any port."""
import contextlib
import ssl
import threading
from urllib.parse import urlsplit

from ..network import Host
from ..system import now
from . import authority

INTERVAL, PATIENCE = 0.3, 1.5
# So many requests in a row must have the same result.
STREAK = 3
HTTP = f"GET / HTTP/1.1\r\nhost: {authority.DOMAIN}\r\nconnection: close\r\n\r\n".encode(), b"HTTP/1.1 200"
DIALOGUES = {"http": HTTP, "https": HTTP, "redis": (b"PING\r\n", b"+PONG")}


class Clients:
    def __init__(self, host: Host) -> None:
        self._host, self._ended = host, threading.Event()
        self._tls = ssl.create_default_context(cafile=authority.root())
        self._results: dict[str, list[tuple[float, bool]]] = {}

    def visit(self, url: str) -> None:
        """From now on they keep asking for it. The URL must have a port."""
        def keep_asking() -> None:
            while not self._ended.wait(INTERVAL):
                results.append((now(), self._is_served(url)))

        results = self._results.setdefault(url, [])
        threading.Thread(target=keep_asking, daemon=True).start()

    def end(self) -> None:
        self._ended.set()

    def _is_served(self, url: str) -> bool:
        target = urlsplit(url)
        request, response = DIALOGUES[target.scheme]
        with contextlib.suppress(OSError), self._host.socket(str(target.hostname)) as plain:
            plain.settimeout(PATIENCE)
            plain.connect((target.hostname, target.port))
            is_tls = target.scheme == "https"
            with self._tls.wrap_socket(plain, server_hostname=authority.DOMAIN) if is_tls else plain as connection:
                connection.sendall(request)
                return connection.recv(4096).startswith(response)
        return False

    def _with_result(self, wanted: bool, since: float) -> list[str]:
        return [url for url, results in self._results.items()
                if [result for began, result in results[-STREAK:] if began > since] == [wanted] * STREAK]

    def urls(self) -> list[str]:
        return list(self._results)

    def outage(self, since: float) -> float:
        """The longest time between two served requests for one URL."""
        served = [[since, *(began for began, is_served in results if is_served and began > since), now()]
                  for results in self._results.values()]
        return max(later - earlier for times in served for earlier, later in zip(times, times[1:]))

    def failing_since(self, time: float) -> list[str]:
        return [url for url, results in self._results.items() if url in self.failing() and results[0][0] < time
                and not any(is_served for began, is_served in results if began > time)]

    def failing(self) -> list[str]:
        return self._with_result(False, 0)

    def are_served(self, since: float = 0) -> bool:
        """At every URL, by requests that began after that time."""
        return bool(self._results) and self._with_result(True, since) == list(self._results)
