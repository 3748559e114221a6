"""The dimensions of the table, and the file of each case."""

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

LIMIT, SERVERS = 60, 10

# "automatic maxconn" has no such line: each program derives it from a low limit of descriptors.
KINDS = [
    "global maxconn", "frontend maxconn", "bind maxconn", "server maxconn", "ulimit-n", "hard limit",
    "automatic maxconn",
]

# A slow request waits for its response. The others stall in the middle of a large body.
TRANSFERS = ["slow", "slow with TLS", "download", "upload", "download in TCP mode"]
THREADS = [1, 32]


class Case(NamedTuple):
    kind: str
    transfer: str
    threads: int

    @property
    def column(self) -> str:
        return f"{self.transfer}, nbthread {self.threads}"

    @property
    def descriptors(self) -> int:
        """Hardly more than both programs need to start with that maxconn. HAProxy's automatic one is 100 at least."""
        return 2 * (110 if self.kind == "automatic maxconn" else LIMIT) + 55 + 5 * self.threads

    @property
    def prefix(self) -> list[str]:
        is_bounded = self.kind in ("hard limit", "automatic maxconn")
        return ["prlimit", f"--nofile={self.descriptors}"] if is_bounded else []

    def file(self, port: int, api: str) -> str:
        def limit(kind: str, count: int = LIMIT) -> str:
            return f"maxconn {count}" if self.kind == kind else ""

        settings = {
            "frontend maxconn": f"maxconn {LIMIT + 20}",
            "bind maxconn": f"maxconn {LIMIT + 20}",
            "server maxconn": f"maxconn {LIMIT + 20}",
            "ulimit-n": f"maxconn {LIMIT}\n ulimit-n {self.descriptors - self.threads}",
            "automatic maxconn": "",
        }.get(self.kind, f"maxconn {LIMIT}")
        servers = "".join(
            f" server s{n} 127.0.0.1:{port + 1} {limit('server maxconn', LIMIT // SERVERS)} {'check' * (n == 0)}\n"
            for n in range(SERVERS)
        )
        return f"""global
 stats socket {api}
 nbthread {self.threads}
 tune.sndbuf.client 32768
 tune.sndbuf.server 32768
 {settings}
defaults
 mode {"tcp" if "TCP" in self.transfer else "http"}
 timeout connect 60s
 timeout client 60s
 timeout server 60s
 default-server inter 100 fall 1000 pool-purge-delay 1h
listen l
 bind 127.0.0.1:{port} {"ssl crt site.pem" * ("TLS" in self.transfer)} {limit("bind maxconn")}
 balance roundrobin
 option httpchk GET /check
 {limit("frontend maxconn")}
{servers}"""


def all_cases() -> Iterator[Case]:
    return (Case(*values) for values in product(KINDS, TRANSFERS, THREADS))
