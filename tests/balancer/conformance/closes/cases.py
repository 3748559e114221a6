"""The ways in which a connection to a server comes to its end."""

from typing import NamedTuple

UPLOAD = 3_000_000
SERVER_OPTIONS = {"HTTP/1": "", "TLS": "ssl verify none", "HTTP/2": "proto h2", "HTTP/2 in TLS": "ssl verify none alpn h2"}
ALL, HTTP1, TCP = tuple(SERVER_OPTIONS), ("HTTP/1", "TLS"), ("HTTP/1",)


class Case(NamedTuple):
    name: str
    path: str = "/"  # It tells the server how to behave.
    lines: str = ""
    client: str = "closes"
    operator: str = ""
    protocols: tuple[str, ...] = ALL

    @property
    def is_upload(self) -> bool:
        return self.path.startswith("/early")

    def file(self, protocol: str, port: int, api: str) -> str:
        # Connections that an operator ends must still be in the pool by then.
        purge = "60s" if self.operator else "300ms"
        return f"""global
 stats socket {api} level admin
 nbthread 1
 maxconn 100
defaults
 mode http
 timeout connect 5s
 timeout client 20s
 timeout server 20s
listen l
 bind 127.0.0.1:{port}
 {self.lines}
 server s 127.0.0.1:{port + 1} pool-purge-delay {purge} {SERVER_OPTIONS[protocol]}
""".replace(" | ", "\n ")


CASES = [
    Case("surplus and expired connections"),
    Case("http-reuse always", lines="http-reuse always"),
    Case("http-reuse never", lines="http-reuse never"),
    Case("pool-max-conn 0", lines="default-server pool-max-conn 0"),
    Case("max-reuse 0", lines="http-reuse always | default-server max-reuse 0"),
    Case("http-server-close", lines="option http-server-close"),
    Case("httpclose", lines="option httpclose"),
    Case("the client says close", client="says close"),
    Case("the server says close, and waits", "/says-close", protocols=HTTP1),
    Case("the server closes", "/closes"),
    Case("a retry", "/unavailable", "retry-on 503 | retries 1"),
    Case("a rule denies the response", lines="http-response deny"),
    Case("the response is junk", "/junk", protocols=("TLS",)),  # Without TLS, HAProxy's way varies.
    Case("the server times out", "/silent", "timeout server 200ms"),
    # HAProxy does not always notice that reset, and then waits for the timeout.
    Case("the client resets while it waits", "/silent", "timeout server 2s", client="resets", protocols=HTTP1),
    Case("the client leaves a download", "/endless", protocols=HTTP1),
    Case("a soft stop", operator="stops"),
    Case("an operator ends the sessions", "/silent", client="waits", operator="shutdown sessions server l/s",
         protocols=HTTP1),
    Case("an early response", "/early", "default-server pool-max-conn 0"),
    Case("an early response to a client that says close", "/early", "http-reuse never", client="says close"),
    Case("an early response that says close", "/early-says-close", protocols=HTTP1),
    Case("TCP: the client closes", lines="mode tcp", protocols=TCP),
    Case("TCP: the server closes", "/closes", "mode tcp", client="waits", protocols=TCP),
    Case("TCP: the time is up", "/silent", "mode tcp | timeout tunnel 200ms", client="waits", protocols=TCP),
    Case("TCP: the client resets", "/silent", "mode tcp", client="resets", protocols=TCP),
    Case("TCP: the client leaves a download", "/endless", "mode tcp", protocols=TCP),
]
