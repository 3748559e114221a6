"""
What monitoring and deployment tools cost, beside HAProxy 3.4: listings, pages, changes and DNS, each with 1000 and
10,000 servers or entries. The programs take turns, and a second HAProxy gives the noise. Needs root and
tests/originals.sh.
"""
import argparse
import contextlib
import os
import socket
import statistics
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from lab.figures import cell
from lab.sandbox import Sandbox
from lab.system import DEPLOYED, PROGRAM, WORK, Failure, require, sh
from large import HAPROXY, cpu_ms, megabytes

SIZES, SERVERS_EACH, TURN_SECONDS, DNS_PORT, DNS_SECONDS = (1000, 10_000), 10, 0.25, 5353, 1
COMMANDS = {"Buoy": ["env", f"NEWEST_PROGRAM={PROGRAM}", HAPROXY, "balancer"], "HAProxy": [HAPROXY, "-q"],
            "noise": [HAPROXY, "-q"]}


@dataclass
class Balancer:
    pid: int
    port: int

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), 60)

    def ask(self, command: str) -> int:
        """Gives the length of the reply."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(WORK / f"{self.port}.sock"))
            connection.sendall(f"{command}\n".encode())
            return read_all(connection)

    def get(self, path: str) -> int:
        with self.connect() as connection:
            connection.sendall(f"GET {path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n".encode())
            return read_all(connection)

    def is_up(self) -> bool:
        with contextlib.suppress(OSError):
            return self.get("/up") > 0
        return False


Action = Callable[[Balancer, int], object]


def read_all(connection: socket.socket) -> int:
    return sum(map(len, iter(lambda: connection.recv(1 << 20), b"")))


def listing(command: str) -> Action:
    def run(balancer: Balancer, _: int) -> None:
        if (balancer.get(command) if command[0] == "/" else balancer.ask(command)) < SIZES[0]:
            raise Failure(f"the reply to '{command}' is too short")
    return run


def change(command: str) -> Action:
    def run(balancer: Balancer, number: int) -> None:
        if balancer.ask(command.format(1 + number % 200)) > 1:
            raise Failure(f"'{command}' was refused")
    return run


ACTIONS: dict[str, Action] = {
    "`show stat`": listing("show stat"), "`show stat json`": listing("show stat json"),
    "the statistics page": listing("/stats"), "`show servers state`": listing("show servers state"),
    "`show map`": listing(f"show map {WORK}/map"), "`set weight`": change("set weight b7/s3 {}"),
    "`set map`": change(f"set map {WORK}/map host7.test {{}}")}


def head(port: int) -> str:
    return (f"global\n  nbthread 1\n  maxconn 100\n  stats socket {WORK}/{port}.sock level admin\n"
            "defaults\n  mode http\n  timeout connect 5s\n  timeout client 60s\n  timeout server 60s\n"
            f"frontend f\n  bind :{port}\n  monitor-uri /up\n  stats enable\n  stats uri /stats\n"
            "  http-request return status 204 if { path /none }\n")


def with_servers(size: int) -> str:
    (WORK / "map").write_text("".join(f"host{n}.test {n}\n" for n in range(size)))
    servers = "".join(f"  server s{n} 127.0.0.1:{9000 + n}\n" for n in range(SERVERS_EACH))
    backends = "".join(f"backend b{n}\n{servers}" for n in range(size // SERVERS_EACH))
    return f"  acl known hdr(host),map({WORK}/map) -m found\n{backends}"


def with_names(size: int) -> str:
    servers = "".join(f"  server s{n} host{n}.test:80 resolvers r resolve-prefer ipv4 init-addr none\n"
                      for n in range(size))
    return f"backend named\n{servers}resolvers r\n  nameserver n 127.0.0.1:{DNS_PORT}\n  timeout resolve 1s\n"


def serve_names() -> None:
    """Every name has the same address."""
    answer = b"\xc0\x0c" + struct.pack(">HHIH4B", 1, 1, 60, 4, 127, 0, 0, 2)
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        server.bind(("127.0.0.1", DNS_PORT))
        while True:
            query, client = server.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, 1, 0, 0) + question + answer, client)


@contextlib.contextmanager
def running(sections: str) -> Iterator[dict[str, Balancer]]:
    with contextlib.ExitStack() as cleanup:
        balancers = {}
        for port, (name, command) in enumerate(COMMANDS.items(), 8000):
            (WORK / f"{port}.cfg").write_text(head(port) + sections)
            process = subprocess.Popen([DEPLOYED, *command, "-db", "-f", WORK / f"{port}.cfg"],
                                       stderr=subprocess.DEVNULL)
            cleanup.callback(process.wait)
            cleanup.callback(process.kill)
            balancers[name] = Balancer(process.pid, port)
            require(60, balancers[name].is_up, f"{name} serves", 0.05)
        # What a program puts off until its first tick belongs to the start.
        time.sleep(1.5)
        yield balancers


def cost(balancer: Balancer, action: Action) -> float:
    """The CPU time of one action, in ms."""
    before, began, count = cpu_ms(balancer.pid), time.monotonic(), 0
    while time.monotonic() - began < TURN_SECONDS:
        action(balancer, count)
        count += 1
    return (cpu_ms(balancer.pid) - before) / count


def slowest_client(balancer: Balancer, action: Action) -> float:
    """The longest wait of a client while the action is repeated, in ms."""
    tool = threading.Thread(target=cost, args=(balancer, action))
    waits = []
    with balancer.connect() as client:
        tool.start()
        while tool.is_alive():
            began = time.monotonic()
            client.sendall(b"GET /none HTTP/1.1\r\nhost: a\r\n\r\n")
            client.recv(4096)
            waits.append(time.monotonic() - began)
            time.sleep(0.001)
    return 1000 * max(waits)


def report(row: str, rounds: list[dict[str, float]]) -> None:
    ours, theirs = (statistics.median(found[name] for found in rounds) for name in ("Buoy", "HAProxy"))
    ratio, noise = (cell([found[name] / found["HAProxy"] for found in rounds]) for name in ("Buoy", "noise"))
    print(f"| {row} | {ours:.3g} | {theirs:.3g} | {ratio} | {noise} |", flush=True)


def measure_servers(size: int, rounds: int, only: str) -> None:
    with running(with_servers(size)) as balancers:
        for title, action in ACTIONS.items():
            if only in title:
                report(f"{title}, {size}: CPU ms",
                       [{name: cost(b, action) for name, b in balancers.items()} for _ in range(rounds)])
        report(f"all of them, {size}: peak MB", [{name: megabytes(b.pid, "VmHWM") for name, b in balancers.items()}])
        report(f"the slowest client during `show stat`, {size}: ms",
               [{name: slowest_client(b, ACTIONS["`show stat`"]) for name, b in balancers.items()}
                for _ in range(rounds)])


def measure_names(size: int, rounds: int) -> None:
    with running(with_names(size)) as balancers:
        found = []
        for _ in range(rounds):
            before = {name: cpu_ms(b.pid) for name, b in balancers.items()}
            time.sleep(DNS_SECONDS)
            found.append({name: cpu_ms(b.pid) - before[name] for name, b in balancers.items()})
        report(f"DNS, {size} names each second: CPU ms", found)


def measure(options: argparse.Namespace) -> None:
    sh("ip link set lo up")
    threading.Thread(target=serve_names, daemon=True).start()
    print("| median | Buoy | HAProxy | ratio | noise |\n| --- | --- | --- | --- | --- |")
    for size in SIZES:
        if any(options.only in title for title in ACTIONS):
            measure_servers(size, options.rounds, options.only)
        if options.only in "DNS":
            measure_names(size // 10, options.rounds)


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench control", description=__doc__)
    parser.add_argument("-r", "--rounds", type=int, default=5)
    parser.add_argument("--only", default="", metavar="TEXT", help="the rows whose title has this")
    options = parser.parse_args()
    if os.geteuid() or options.rounds < 1 or not any(options.only in title for title in [*ACTIONS, "DNS"]):
        parser.error(f"it needs root, at least one round, and one of these rows: {', '.join(ACTIONS)}, DNS")
    if subprocess.run([HAPROXY, "-v"], capture_output=True).returncode:
        parser.error("it compares with HAProxy 3.4, which tests/originals.sh installs")
    try:
        Sandbox(lambda: measure(options), 900).result()
    except Failure as failure:
        sys.exit(f"bench control: {failure}")


if __name__ == "__main__":
    main()
