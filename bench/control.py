"""
What monitoring and deployment tools cost, beside HAProxy 3.4: listings, pages, changes and DNS, each with 1000 and
10,000 servers and entries. The programs and the sizes take turns, and a second HAProxy gives the noise. The growth is
Buoy's cost at the large size divided by that at the small one. Needs root and tests/originals.sh.
"""
import argparse
import contextlib
import itertools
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

from lab.figures import cell, record
from lab.sandbox import Sandbox
from lab.system import DEPLOYED, PROGRAM, WORK, Failure, require, sh
from large import HAPROXY, cpu_ms, megabytes

SIZES, SERVERS_EACH, TURN_SECONDS, DNS_PORT, DNS_SECONDS = (1000, 10_000), 10, 0.1, 5353, 2
# Each balancer runs in the directory of its size.
MAP, LIST = "map", "list"
# The rows of the manual.
PUBLISHED = ("`show stat`,", "`show stat json`", "the statistics page,", "`show table`,", "`set weight`",
             "`add server`", "the peak", "the slowest", "DNS")
# A program's name, and a size.
Key = tuple[str, int]
Round = dict[Key, float]
Rows = dict[str, list[Round]]


@dataclass
class Balancer:
    pid: int
    port: int

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), 60)

    def ask(self, command: str) -> bytes:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(WORK / f"{self.port}.sock"))
            connection.sendall(f"{command}\n".encode())
            return read_all(connection)

    def get(self, path: str) -> bytes:
        with self.connect() as connection:
            connection.sendall(f"GET {path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n".encode())
            return read_all(connection)

    def is_up(self) -> bool:
        with contextlib.suppress(OSError):
            return bool(self.get("/up"))
        return False


Action = Callable[[Balancer, int], object]


def read_all(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(1 << 20), b""))


def query(command: str, expected: str) -> Action:
    """A command, or a page if it begins with a slash. Each run has another number in place of {0}."""
    def run(balancer: Balancer, number: int) -> None:
        text = command.format(1 + number % 200)
        reply = balancer.get(text) if text[0] == "/" else balancer.ask(text)
        if expected.encode() not in reply or (not expected and reply.strip()):
            raise Failure(f"the reply to '{text}' is {reply[:200]!r}")
    return run


def change(command: str) -> Action:
    return query(command, "")


ACTIONS: dict[str, Action] = {
    "`show stat`": query("show stat", "b7,s3,"),
    "`show stat json`": query("show stat json", '"b7"'),
    "`show stat typed`": query("show stat typed", ":b7"),
    "`show stat` of one backend": query("show stat b7 4 -1", "b7,s3,"),
    "the statistics page": query("/stats", "</html>"),
    "the statistics page as CSV": query("/stats;csv", "b7,s3,"),
    "the statistics page of one backend": query("/stats?scope=table", "</html>"),
    "a scrape": query("/metrics", 'proxy="b7"'),
    "`show servers state`": query("show servers state", " b7 "),
    "`show servers state` of one backend": query("show servers state b7", " b7 "),
    "`show servers conn`": query("show servers conn", "b7/s3"),
    "`show backend`": query("show backend", "b7"),
    "`show info`": query("show info", "Uptime"),
    "`show map`": query(f"show map {MAP}", "host7.test"),
    "`show acl`": query(f"show acl {LIST}", "10.0.0.7"),
    "`show table`": query("show table table", "key=10.0.0.7 "),
    "`show table` of one key": query("show table table key 10.0.0.7", "key=10.0.0.7 "),
    "`show table` with a filter": query("show table table data.gpc0 gt 998", "key="),
    "`get map`": query(f"get map {MAP} host7.test", "found=yes"),
    "`get weight`": query("get weight b7/s3", "initial"),
    "`set weight`": change("set weight b7/s3 {0}"),
    "`set map`": change(f"set map {MAP} host7.test {{0}}"),
    "`add map` and `del map`": change(f"add map {MAP} new{{0}} 1; del map {MAP} new{{0}}"),
    "`add acl` and `del acl`": change(f"add acl {LIST} 10.9.9.{{0}}; del acl {LIST} 10.9.9.{{0}}"),
    "`set table` and `clear table`":
        change("set table table key 10.9.9.{0} data.gpc0 1; clear table table key 10.9.9.{0}"),
    "`set server … state`": change("set server b7/s4 state maint; set server b7/s4 state ready"),
    "`set server … addr`": query("set server b7/s5 addr 127.0.1.{0}", "change"),
    "`set maxconn server`": change("set maxconn server b7/s6 {0}"),
    "`add server` and `del server`": query("add server b7/new 127.0.0.1:9100; del server b7/new", "deleted"),
    "`clear counters`": change("clear counters"),
}


def head(port: int, threads: int) -> str:
    return (f"global\n  nbthread {threads}\n  maxconn 100\n  stats socket {WORK}/{port}.sock level admin\n"
            "defaults\n  mode http\n  timeout connect 5s\n  timeout client 60s\n  timeout server 60s\n"
            f"frontend f\n  bind :{port}\n  monitor-uri /up\n  stats enable\n  stats uri /stats\n"
            "  http-request return status 204 if { path /none }\n"
            "  http-request use-service prometheus-exporter if { path /metrics }\n")


def address(number: int) -> str:
    return f"10.0.{number // 256}.{number % 256}"


def with_servers(size: int) -> str:
    (WORK / str(size) / MAP).write_text("".join(f"host{n}.test {n}\n" for n in range(size)))
    (WORK / str(size) / LIST).write_text("".join(f"{address(n)}\n" for n in range(size)))
    servers = "".join(f"  server s{n} 127.0.0.1:{9000 + n}\n" for n in range(SERVERS_EACH))
    backends = "".join(f"backend b{n}\n  balance roundrobin\n{servers}" for n in range(size // SERVERS_EACH))
    return (f"  acl known hdr(host),map({MAP}) -m found\n  acl listed src -f {LIST}\n{backends}"
            f"backend table\n  stick-table type ip size {2 * size} expire 1h store gpc0,http_req_rate(10s)\n")


def fill_table(balancer: Balancer, size: int) -> None:
    for first in range(0, size, 100):
        numbers = range(first, first + 100)
        balancer.ask(";".join(f"set table table key {address(n)} data.gpc0 {n % 1000}" for n in numbers))


def with_names(size: int) -> str:
    servers = "".join(f"  server s{n} host{n}.test:80 resolvers r resolve-prefer ipv4 init-addr none\n"
                      for n in range(size // 10))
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
def running(sections: Callable[[int], str], options: argparse.Namespace) -> Iterator[dict[Key, Balancer]]:
    commands = {"HAProxy": [HAPROXY, "-q"], "noise": [HAPROXY, "-q"]}
    for name, program in ("Buoy", PROGRAM), ("before", options.before):
        if program:
            commands[name] = ["env", f"NEWEST_PROGRAM={program}", HAPROXY, "balancer"]
    with contextlib.ExitStack() as cleanup:
        balancers = {}
        for port, (name, size) in enumerate(itertools.product(commands, SIZES), 8000):
            (WORK / str(size)).mkdir(exist_ok=True)
            (WORK / f"{port}.cfg").write_text(head(port, options.threads) + sections(size))
            process = subprocess.Popen([DEPLOYED, *commands[name], "-db", "-f", WORK / f"{port}.cfg"],
                                       cwd=WORK / str(size), stderr=subprocess.DEVNULL)
            cleanup.callback(process.wait)
            cleanup.callback(process.kill)
            balancers[name, size] = Balancer(process.pid, port)
            require(60, balancers[name, size].is_up, f"{name} serves", 0.05)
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


def measure_servers(options: argparse.Namespace) -> Rows:
    rounds = range(options.rounds)
    with running(with_servers, options) as balancers:
        for (_, size), balancer in balancers.items():
            fill_table(balancer, size)
        rows = {f"{title}, CPU ms": [{key: cost(b, action) for key, b in balancers.items()} for _ in rounds]
                for title, action in ACTIONS.items() if options.only in title}
        rows["the peak of memory, MB"] = [{key: megabytes(b.pid, "VmHWM") for key, b in balancers.items()}]
        rows["the slowest client during `show stat`, ms"] = [
            {key: slowest_client(b, ACTIONS["`show stat`"]) for key, b in balancers.items()} for _ in rounds]
    return rows


def measure_names(options: argparse.Namespace) -> Rows:
    with running(with_names, options) as balancers:
        found = []
        for _ in range(options.rounds):
            before = {key: cpu_ms(b.pid) for key, b in balancers.items()}
            time.sleep(DNS_SECONDS)
            found.append({key: (cpu_ms(b.pid) - before[key]) / DNS_SECONDS for key, b in balancers.items()})
    return {"DNS for a tenth of the servers each second, CPU ms": found}


def report(title: str, rounds: list[Round]) -> None:
    small, large = SIZES

    def ratios(name: str, size: int) -> list[float]:
        return [found[name, size] / found["HAProxy", size] for found in rounds]

    def growth(name: str) -> str:
        return f"{statistics.median(found[name, large] / found[name, small] for found in rounds):.1f}"

    columns = {"1000": ratios("Buoy", small), "10,000": ratios("Buoy", large), "noise": ratios("noise", large)}
    if title.startswith(PUBLISHED):
        for column, values in columns.items():
            record("control", title.rpartition(", ")[0], column, values)
    ours = statistics.median(found["Buoy", large] for found in rounds)
    cells = [title, f"{ours:.3g}", *map(cell, columns.values()), growth("Buoy"), growth("HAProxy")]
    if ("before", small) in rounds[0]:
        cells += [cell(ratios("before", size)) for size in SIZES]
    print(f"| {' | '.join(cells)} |")


def measure(options: argparse.Namespace) -> None:
    sh("ip link set lo up")
    threading.Thread(target=serve_names, daemon=True).start()
    rows: Rows = {}
    if any(options.only in title for title in ACTIONS):
        rows.update(measure_servers(options))
    if options.only in "DNS":
        rows.update(measure_names(options))
    titles = [f"nbthread {options.threads}, {options.rounds} rounds", "Buoy, large", "small, to HAProxy",
              "large, to HAProxy", "noise", "growth", "HAProxy's growth",
              *(["before, small", "before, large"] if options.before else [])]
    print(f"| {' | '.join(titles)} |\n{'| --- ' * len(titles)}|")
    for title, rounds in rows.items():
        report(title, rounds)


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench control", description=__doc__)
    parser.add_argument("-r", "--rounds", type=int, default=5)
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("--before", type=os.path.abspath, metavar="PROGRAM", help="another Buoy to compare with")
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
