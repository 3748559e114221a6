#!/var/cache/buoy/aioquic/bin/python -B
"""The requests of the churn scenario, and their verdicts. As a program it is that scenario's HTTP/3 client."""
import os
import random
import sys
import time
from typing import NamedTuple

POOL = random.Random(1).randbytes(1 << 20).hex().encode()
PROXIED = [f"{kind}-{reuse}" for kind in ("h1", "tls", "h2") for reuse in ("safe", "always", "never")]
BACKENDS, CACHED, PATIENCE = [*PROXIED, "php", "lua"], 60, 60


def content(number, length):
    start = number % 1000003
    return POOL[start:start + length]


def size(draw):
    return int(2 ** draw.uniform(0, 15 if draw.randrange(8) else 19.5))


class Request(NamedTuple):
    backend: str
    number: int
    up: int
    down: int
    fault: str

    @classmethod
    def drawn(cls, draw):
        if (number := draw.randrange(5 * CACHED)) < CACHED:
            return cls(PROXIED[number % len(PROXIED)], number, 0, 1 + number * 997, "none")
        fault = "none" if draw.randrange(5) else draw.choice("leave leave drop cut busy early stall denied".split())
        return cls(draw.choice(BACKENDS), draw.getrandbits(50), size(draw) * draw.randrange(2), size(draw), fault)

    @property
    def path(self):
        return "/" + "/".join(map(str, self))

    @property
    def method(self):
        return "POST" if self.up else "GET"

    @property
    def upload(self):
        return content(self.number + 1, self.up)

    def verdict(self, status, body, is_whole, seconds):
        """Any request may fail, since connections are cut at random. What must never happen begins with WRONG."""
        if seconds >= PATIENCE:
            return f"WRONG: {self.path} hangs"
        if status != "200":
            return "failed"
        if self.fault == "denied":
            return f"WRONG: {self.path} has passed"
        if body != content(self.number, self.down if is_whole else len(body)):
            return f"WRONG: {self.path} has other bytes, {len(body)} of them"
        return self.backend if is_whole else "cut"


def main(port, seed):
    from h3client import Connection, turn

    draw, connection = random.Random(seed), None
    while os.path.exists("go"):
        if not connection or connection.end or connection.http.goaway is not None:
            connection = Connection(port, idle_timeout=10)
        requests, begun = [Request.drawn(draw) for _ in range(4)], time.monotonic()
        responses = [connection.ask(r.path, r.upload, [("content-length", str(r.up))]) for r in requests]
        limit = 0.02 if any(r.fault == "leave" for r in requests) else PATIENCE
        while (seconds := time.monotonic() - begun) < limit and not all(r.end for r in responses):
            turn()
        for request, got in zip(requests, responses):
            print(request.verdict(got.headers.get(":status"), got.body, got.end == "done", seconds))
        if seconds >= limit:
            connection.close()
        time.sleep(0.2)
    connection.close()


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
