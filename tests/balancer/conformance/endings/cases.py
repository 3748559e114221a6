"""The dimensions of the table, and the proxy of each case."""

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

# Only the time-out that a case tries is short.
TIMEOUT_MS = 1500
FRONT_PORTS, SERVER_PORTS = 10000, 20000

PROTOCOLS = [("tcp", "tcp"), *product(("h1", "h2"), repeat=2)]
ACTS = ["closes", "half-closes", "resets", "cancels", "pauses"]
COMMANDS = {
    "sets down": "set server {} health down",
    "sets maint": "set server {} state maint",
    "sets drain": "set server {} state drain",
    "sets weight 0": "set server {0} weight 0; wait 200ms; set server {0} weight 1",
    "shuts sessions": "shutdown sessions server {}",
}

# "arrival": the server has not read the request. "wait": it has run it. "end": it has sent its whole response.
PHASES = {
    "server": "idle queue connect handshake arrival upload wait headers body end tunnel".split(),
    "client": "idle handshake headers upload queue connect wait body tunnel".split(),
    "operator": "idle upload queue wait body tunnel".split(),
}

# Which connections are left from an earlier request.
HISTORIES = ["new", "both kept", "client kept", "server kept"]
RETRY_SETTINGS = [
    "retries 0",
    "retry-on all-retryable-errors",
    "retry-on empty-response; option redispatch",
    "http-reuse never",
    "http-reuse always",
]


class Case(NamedTuple):
    who: str
    act: str
    phase: str
    client: str
    server: str
    method: str
    history: str
    setting: str = ""

    @property
    def row(self) -> str:
        return f"{self.who} {self.act}: {self.phase}"

    @property
    def column(self) -> str:
        return f"{self.client}>{self.server} {self.method}, {self.history}, {self.setting or 'defaults'}"

    @property
    def has_earlier_request(self) -> bool:
        return self.history != "new" or self.phase == "queue"

    @property
    def crosses_close(self) -> bool:
        """The request is still on its way when the server closes. A GET also stands for one that has just arrived."""
        return (self.phase, self.method) == ("arrival", "POST") and self.history in ("both kept", "server kept")

    def is_possible(self) -> bool:
        protocol = self.client if self.who == "client" else self.server
        is_unconnected = self.phase in ("queue", "connect", "handshake")
        has_stream = protocol == "h2" and self.phase not in ("idle", "handshake", "arrival", "headers")
        if self.act == "cancels" and not has_stream:
            return False
        if (self.method == "upgrade") != (self.phase == "tunnel") or (self.method, self.phase) == ("GET", "upload"):
            return False
        if self.client == "tcp" and (self.method == "GET" or self.phase == "headers"):
            return False
        if self.history != "new" and (is_unconnected or self.client == "tcp" or self.phase == "tunnel"):
            return False
        if self.act in ("sets drain", "sets weight 0"):
            return self.phase == "queue"
        if self.who != "server":
            return self.history in HISTORIES[:2]
        if self.phase == "idle":
            return self.history in ("both kept", "server kept") and self.act != "pauses"
        acts = {"queue": ["pauses"], "connect": ["resets", "pauses"], "arrival": ["closes", "half-closes", "resets"]}
        return self.act in acts.get(self.phase, ACTS)

    def settings(self) -> list[str]:
        """The lines that bear on this ending."""
        if self.who == "operator":
            return ["default-server on-marked-down shutdown-sessions"] if self.act == "sets down" else []
        if self.phase == "tunnel":
            other = "client" if self.who == "server" else "server"
            timers = {"pauses": ["tunnel", other], "half-closes": [f"{other}-fin", other]}.get(self.act, [])
            return [f"timeout {timer} {TIMEOUT_MS}" for timer in timers]
        if self.who == "server":
            may_retry = self.phase in ("connect", "arrival", "wait") and self.act != "half-closes"
            return RETRY_SETTINGS if may_retry and self.client != "tcp" else []
        if self.act == "pauses" and self.phase in ("idle", "headers") and self.client != "tcp":
            return [f"timeout {timer} {TIMEOUT_MS}" for timer in ("http-request", "http-keep-alive")]
        return ["option abortonclose"] if self.phase in ("queue", "wait") and self.act != "pauses" else []

    def section(self, number: int) -> str:
        def options(side: str, protocol: str) -> str:
            tls = "ssl crt site.pem" if side == "client" else "ssl verify none"
            return f"{tls * ((self.who, self.phase) == (side, 'handshake'))} {'proto h2' * (protocol == 'h2')}"

        lines = [f"listen c{number}", f"mode {'tcp' if self.client == 'tcp' else 'http'}", *self.setting.split("; ")]
        lines.append(f"bind 127.0.0.1:{FRONT_PORTS + number} {options('client', self.client)}")
        if self.phase in ("connect", "handshake"):
            # HAProxy uses the server's time-out while it connects to an HTTP/2 server.
            lines += [f"timeout connect {TIMEOUT_MS}", f"timeout server {3 * TIMEOUT_MS}"]
        if self.act == "pauses" and "timeout http" not in self.setting:
            timer = {"queue": "queue", "connect": "connect", "handshake": "connect"}.get(self.phase, "server")
            lines.append(f"timeout {timer if self.who == 'server' else 'client'} {TIMEOUT_MS}")
        for name in "ab" if "redispatch" in self.setting else "a":
            limit = "maxconn 1" if self.phase == "queue" else ""
            lines.append(f"server {name} 127.0.0.1:{SERVER_PORTS + number} {options('server', self.server)} {limit}")
        return "\n ".join(lines) + "\n"


def all_cases() -> Iterator[Case]:
    for who, phases in PHASES.items():
        acts = [*COMMANDS, "stops"] if who == "operator" else ACTS
        methods = ("GET", "POST", "upgrade")
        for act, phase, (client, server), method, history in product(acts, phases, PROTOCOLS, methods, HISTORIES):
            if (case := Case(who, act, phase, client, server, method, history)).is_possible():
                yield from (case._replace(setting=setting) for setting in ["", *case.settings()])
