"""Reads just enough of a haproxy.cfg to build its surroundings. It shares no code with either balancer."""

import ipaddress
import re
from typing import Any, NamedTuple

Words = list[str]

# An address and a port, or a Unix socket's path and None.
Place = tuple[str, int | None]

# Requests, and what was seen of them, are stored as JSON.
Record = dict[str, Any]

SECTIONS = set(
    "global defaults frontend backend listen userlist resolvers peers cache program ring mailers "
    "http-errors fcgi-app log-forward crt-store acme log-profile".split()
)
RULES = set(
    "http-request http-response http-after-response tcp-request tcp-response redirect use_backend use-server".split()
)
WORD = re.compile(r"""(?:\\.|"(?:\\.|[^"\\])*"|'[^']*'|[^\s#])+|#.*""")
BALANCER = {4: "198.19.255.2", 6: "fd19::2"}


def after(words: Words, key: str, default: str = "") -> str:
    """The word behind the last KEY."""
    return next((words[i + 1] for i in range(len(words) - 2, -1, -1) if words[i] == key), default)


def seconds(text: str) -> float:
    m = re.match(r"(\d+)(us|ms|s|m|h|d)?", text)
    return int(m[1]) * {"us": 1e-6, "ms": 1e-3, None: 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}[m[2]] if m else 2


def is_rule(words: Words) -> bool:
    return words[0] in RULES and words[1:2] != ["inspect-delay"]


class Bind(NamedTuple):
    at: Place
    words: Words
    quic: bool


class ServerLine(NamedTuple):
    name: str
    words: Words
    backend: "Section"
    template: bool
    places: set[Place]


class Section:
    def __init__(self, kind: str, name: str, defaults: "Section | None" = None) -> None:
        self.kind, self.name, self.defaults = kind, name, defaults
        self.lines: list[Words] = []
        self.servers: list[ServerLine] = []
        self.binds: list[Bind] = []

    def all(self, *start: str) -> list[Words]:
        own = [w for w in self.lines if tuple(w[: len(start)]) == start]
        return (self.defaults.all(*start) if self.defaults else []) + own

    def value(self, *start: str, default: str = "") -> str:
        return next((w[len(start)] for w in reversed(self.all(*start)) if len(w) > len(start)), default)

    @property
    def http(self) -> bool:
        return self.value("mode") == "http"


class Config:
    def __init__(self, text: str) -> None:
        self.text = text if text.endswith("\n") else text + "\n"
        self.env: dict[str, str] = {}
        self.sections: list[Section] = []
        self.rules: dict[int, Words] = {}
        self.names, defaults = {"localhost": "127.0.0.1"}, None
        for number, line in enumerate(self.text.split("\n")):
            words = [self.unquote(w) for w in WORD.findall(line) if w[0] != "#"]
            if words and words[0] in SECTIONS:
                parent = defaults if words[0] in ("frontend", "backend", "listen") else None
                parent = next((s for s in self.of("defaults") if words[-2:] == ["from", s.name]), parent)
                self.sections.append(Section(words[0], (words + [""])[1], parent))
                defaults = self.sections[-1] if words[0] == "defaults" else defaults
            elif words and self.sections:
                self.sections[-1].lines.append(words)
                if words[0] in ("setenv", "presetenv") and len(words) > 2:
                    self.env[words[1]] = words[2]
                if is_rule(words):
                    self.rules[number] = words
        self.lines = [w for s in self.sections for w in s.lines]
        self.frontends, self.backends = self.of("frontend", "listen"), {s.name: s for s in self.of("backend", "listen")}
        for s in self.frontends:
            s.binds = [
                Bind(at=self.address(a), words=w, quic=a.startswith("quic"))
                for w in s.all("bind")
                if w[1:]
                for a in w[1].split(",")
            ]
        self.binds = [b for s in self.frontends for b in s.binds]
        self.pools: dict[str, list[str]] = {}
        for s in self.backends.values():
            self.read_servers(s)
        self.logs = {
            self.address(w[1], 514)
            for w in self.lines
            if w[0] == "log" and w[2:] and not re.match("stdout|stderr|ring@|fd@|backend@", w[1])
        }
        self.nameservers = {self.address(w[2], 53) for w in self.lines if w[0] == "nameserver" and w[2:]} | {
            ("198.19.0.53", 53)
        }
        for w in self.lines:
            if w[0] in ("peer", "mailer") and w[2:]:
                self.address(w[2])
        self.own = {b.at[0] for b in self.binds if b.at[1] is not None and not self.loopback(b.at[0])} | set(
            BALANCER.values()
        )

    def of(self, *kinds: str) -> list[Section]:
        return [s for s in self.sections if s.kind in kinds]

    def read_servers(self, s: Section) -> None:
        common: Words = []
        for w in s.all():
            if w[0] == "default-server":
                common = common + w[1:]
            if w[0] not in ("server", "server-template") or len(w) < 3 + (w[0] != "server"):
                continue
            target, words = (w[2], common + w[3:]) if w[0] == "server" else (w[3], common + w[4:])
            host, port = self.address(target, 8000 if target[:1] == "_" else 0)
            hosts = [host]
            if w[0] == "server-template" and "resolvers" in words:
                hosts.append(self.resolve("second." + target.split(":")[0]))
                self.pools[target.split(":")[0].lower().rstrip(".")] = hosts
            for host in hosts:
                ports: set[int | None] = {b.at[1] for b in self.binds if b.at[1]} if port == 0 else {port}
                extra = [
                    after(x, "port") for x in [words] + s.all("tcp-check", "connect") + s.all("http-check", "connect")
                ]
                probes: set[Place] = {
                    (self.resolve(after(words, "addr", host)), int(p))
                    for p in extra
                    if p and p.isdigit() and port is not None
                }
                s.servers.append(
                    ServerLine(
                        name=w[1],
                        words=words,
                        backend=s,
                        template=w[0] != "server",
                        places={(host, p) for p in ports} | probes,
                    )
                )

    def expand(self, text: str) -> str:
        def value(m: re.Match[str]) -> str:
            name = m[1] or m[3]
            if m[2] is not None and name not in self.env or name.startswith("HAPROXY_") and name.endswith("_FMT"):
                return m[2] or ""
            guesses = [
                (r"PORT(?!AL)", str(7000 + len(self.env))),
                ("TIME|INTER$|DELAY", "30s"),
                ("MAX|COUNT|LIMIT|SIZE|NUM|RATE", "100"),
                ("CERT|CRT|PEM", "/stub/site.pem"),
                ("AUTH$", "twin:twin"),
                ("PASS|USER|TOKEN|SECRET", "twin"),
                ("LEVEL", "info"),
                ("NODE|ADDR", f"node{len(self.env)}.test:8000"),
                ("_IP", f"198.19.1.{len(self.env) + 1}"),
                ("", name.lower().replace("_", "-") + ".test"),
            ]
            return self.env.setdefault(name, next(v for k, v in guesses if re.search(k, name)))

        return re.sub(r"\$\{(\w+)(?:-([^}]*))?\}|\$([A-Z_][A-Z_0-9]{2,})\b", value, text)

    def unquote(self, word: str) -> str:
        def plain(t: str) -> str:
            return re.sub(
                r"""\\(x[0-9a-fA-F]{2}|[ #\\'"rnt])""",
                lambda m: chr(int(m[1][1:], 16)) if m[1][1:] else {"r": "\r", "n": "\n", "t": "\t"}.get(m[1], m[1]),
                t,
            )

        parts = re.findall(r""""(?:\\.|[^"\\])*"|'[^']*'|(?:\\.|[^"'])+""", word)
        return "".join(p[1:-1] if p[0] == "'" else plain(self.expand(p[1:-1]) if p[0] == '"' else p) for p in parts)

    def resolve(self, host: str) -> str:
        try:
            return str(ipaddress.ip_address({"": "0.0.0.0", "*": "0.0.0.0"}.get(host, host.strip("[]"))))
        except ValueError:
            n = len(self.names)
            return self.names.setdefault(host.lower(), f"198.18.{n // 200}.{n % 200 + 1}")

    def address(self, text: str, port: int = 0) -> Place:
        """(address, port), or (path, None) for a Unix socket."""
        family, _, text = self.expand(text).rpartition("@")
        if family in ("unix", "abns") or text.startswith("/"):
            return (("\0" + text).ljust(108, "\0") if family == "abns" else text), None
        host, _, number = text.rpartition(":") if ":" in text else (text, "", "")
        digits = re.match(r"\d+", number)
        return self.resolve(host or ("::" if family.endswith("6") else "")), int(digits[0]) if digits else port

    @staticmethod
    def loopback(host: str) -> bool:
        return host.startswith("127.") or host in ("::1", "::", "0.0.0.0")

    def beside_balancer(self, at: Place) -> bool:
        return at[1] is None or self.loopback(at[0]) or at[0] in self.own

    def is_frontend(self, at: Place) -> bool:
        return self.beside_balancer(at) and any(
            b.at == at or b.at[1] == at[1] and b.at[0] in ("0.0.0.0", "::") for b in self.binds
        )

    def marked(self) -> str:
        """A copy in which each rule sets a variable when it fires. It measures what the traffic reaches."""
        lines = self.text.split("\n")
        for n in self.rules:
            words, mark = (
                [w for w in WORD.findall(lines[n]) if w[0] != "#"],
                "{ int(1),set-var(proc.twin%d) -m found }" % n,
            )
            if "unless" in words:
                words += ["||", "!" + mark]
            elif "if" in words:
                start, depth = words.index("if"), 0
                for i in range(start, len(words)):
                    depth += (words[i] in ("{", "!{")) - (words[i] == "}")
                    if not depth and words[i].lower() in ("or", "||"):
                        words[i] = mark + " ||"
                words.append(mark)
            else:
                words += ["if", mark]
            lines[n] = " ".join(words)
        return "\n".join(lines)
