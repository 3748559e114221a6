"""
The costs that grow with a machine or a configuration, beside the last release and the rival. Needs root, a quiet
machine and tests/originals.sh.
"""
import argparse
import contextlib
import functools
import os
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import large
from lab import stack
from lab.figures import cell, record
from lab.machine import Machine
from lab.sandbox import Sandbox
from lab.scale import load
from lab.scale.site import BESIDE, SERVER_PORT, SERVERS, Cluster, Site, cpu_seconds
from lab.system import PROGRAM, WORK, Failure, certificate, require, sh

LAST_RELEASE, OURS, BEFORE, RIVAL = "d6e402c7", "Buoy", "last release", "rival"
CONFIG_DIRECTORY = Path(stack.HAPROXY_CFG).parent
# By row and program, the value of each round.
Rows = dict[str, dict[str, list[float]]]


class Bench:
    def __init__(self, programs: dict[str, Path], rounds: int) -> None:
        self.programs, self.rounds, self.site = programs, rounds, Site()
        self.directory = Path(tempfile.mkdtemp(dir=WORK))
        (self.directory / "site.pem").write_text(certificate("site.test"))

    def by_turns(self, measure: Callable[[list[str]], dict[str, float]], shares_openssl: bool = True) -> Rows:
        """Of the balancers alone. `measure` gets the command of one."""
        commands = {name: ["env", f"NEWEST_PROGRAM={path}", large.HAPROXY, "balancer"] if shares_openssl
                    else [str(path), "balancer"] for name, path in self.programs.items()}
        commands[RIVAL] = [large.HAPROXY]
        rows: Rows = {}
        for number in range(self.rounds):
            for name in reversed(commands) if number % 2 else commands:
                for row, value in measure([*commands[name], "-q"]).items():
                    rows.setdefault(row, {}).setdefault(name, []).append(value)
        return rows

    @contextlib.contextmanager
    def running(self, command: list[str], config: str, port: int = 80) -> Iterator[int]:
        """Gives the process ID of a balancer that listens on the port."""
        (file := self.directory / f"{port}.cfg").write_text(config)
        with subprocess.Popen([*command, "-db", "-f", file], cwd=self.directory) as process:
            try:
                require(60, lambda: sh(f"ss -Hltn sport = :{port}"), "the balancer listens")
                yield process.pid
            finally:
                process.kill()

    @contextlib.contextmanager
    def pairs(self, extend: Callable[[Machine], str] = lambda _: "") -> Iterator[dict[str, Cluster]]:
        clusters = {name: Cluster(self.site, stack.Stack(path), settings="protection=off", extend=extend)
                    for name, path in self.programs.items()}
        clusters[RIVAL] = Cluster(self.site, stack.Keepalived(), settings="version 3\nadvert_int 0.1", extend=extend)
        yield clusters
        for cluster in clusters.values():
            for node in cluster.nodes:
                node.cut_power()

    def percents(self, nodes: dict[str, list[Machine]]) -> dict[str, list[float]]:
        """All are counted in the same ten seconds, which is the period of the slowest surveys."""
        # Threads that only the start has needed end after 20 s.
        time.sleep(20)
        found: dict[str, list[float]] = {name: [] for name in nodes}
        for _ in range(self.rounds):
            before = {name: cpu_seconds(own, with_scripts=True) for name, own in nodes.items()}
            time.sleep(10)
            for name, own in nodes.items():
                found[name].append(10 * (cpu_seconds(own, with_scripts=True) - before[name]))
        return found


def rest(bench: Bench) -> Rows:
    with bench.pairs() as clusters:
        for cluster in clusters.values():
            cluster.active.enable("others", "for _ in $(seq 600); do sleep 3600 & done; wait")
        percents = bench.percents({name: [cluster.active] for name, cluster in clusters.items()})
    return {"a node at rest beside 600 processes, % of a core": percents}


def site(bench: Bench) -> Rows:
    def extend(node: Machine) -> str:
        servers = "".join(f"  server s{n} {SERVERS[n % len(SERVERS)]}:{SERVER_PORT} check\n" for n in range(10))
        for n in range(200):
            node.write(f"{CONFIG_DIRECTORY}/certs/{n}.pem", (bench.directory / "site.pem").read_text())
        return (f"frontend site\n  mode http\n  bind :{BESIDE}\n  bind :443 ssl crt {CONFIG_DIRECTORY}/certs\n"
                "  use_backend b%[rand(50)]\n" + "".join(f"backend b{n}\n  mode http\n{servers}" for n in range(50)))

    with bench.pairs(extend) as clusters:
        clients = [cluster.request(load.Traffic(BESIDE, 100, keeps_alive=True)) for cluster in clusters.values()]
        percents = bench.percents({name: cluster.nodes for name, cluster in clusters.items()})
        failed = {name: [float(len(load.finish(client).failed))] for name, client in zip(clusters, clients)}
    return {"a pair with 500 servers at 100 requests/s, % of a core": percents, "its failed requests": failed}


@contextlib.contextmanager
def watching_loads(nodes: list[Machine]) -> Iterator[set[tuple[str, int]]]:
    """Collects the checks and balancers that begin meanwhile. It misses those that take less than 20 ms."""
    def running() -> set[tuple[str, int]]:
        return {(node.name, pid) for node in nodes for pid, command in node.processes().items()
                if stack.HAPROXY_CFG in command}

    def watch() -> None:
        while not is_over.wait(0.02):
            loads.update(running() - before)

    loads: set[tuple[str, int]] = set()
    before, is_over, thread = running(), threading.Event(), threading.Thread(target=watch)
    thread.start()
    try:
        yield loads
    finally:
        is_over.set()
        thread.join()


def apply(bench: Bench, title: str, write: Callable[[Path, Path], str], software: type[stack.Stack]) -> Rows:
    """An edit and its apply, once. The rival's reload is the start of a new process on each node."""
    (config := bench.directory / "start.cfg").write_text(large.HEAD + write(bench.directory, bench.directory))
    cpu_ms = {RIVAL: [large.start([large.HAPROXY, "-q"], config, scrapes=False)[large.START]]}
    loads, statuses = {RIVAL: [2.0]}, {}
    for name, program in bench.programs.items():
        cluster = Cluster(bench.site, software(program), settings="protection=off")
        node = cluster.active
        lines = write(node.file(str(CONFIG_DIRECTORY)), CONFIG_DIRECTORY)
        require(120, functools.partial(large.is_idle, node), "the node is idle")
        before = large.node_cpu_ms(node)
        with watching_loads(cluster.nodes) as seen:
            node.write(stack.HAPROXY_CFG, large.HEAD + lines)
            statuses[name] = [float(node.attempt("buoy apply", 300)[0])]
            require(180, lambda: all(map(large.is_idle, cluster.nodes)), "the pair is idle")
        cpu_ms[name], loads[name] = [large.node_cpu_ms(node) - before], [float(len(seen))]
        for node in cluster.nodes:
            node.cut_power()
    return {f"an edit and its apply, {title}: exit status": statuses, f"{title}: loads on both nodes": loads,
            f"{title}: CPU ms of the active node": cpu_ms}


def start(bench: Bench) -> Rows:
    (config := bench.directory / "start.cfg").write_text(large.HEAD + large.write_servers(Path(), Path()))
    return bench.by_turns(lambda command: {
        "a start with 10,000 servers, CPU ms": large.start(command, config, scrapes=False)[large.START]})


def serve_downloads(listener: socket.socket) -> None:
    def send(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            connection.recv(4096)
            connection.sendall(response)

    response = b"HTTP/1.1 200 OK\r\ncontent-length: 20000000\r\n\r\n" + bytes(20_000_000)
    while True:
        threading.Thread(target=send, args=listener.accept()[:1], daemon=True).start()


def paused(bench: Bench) -> Rows:
    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload

    def measure(command: list[str]) -> dict[str, float]:
        lines = "  bind :443 ssl crt site.pem alpn h2\n  default_backend b\nbackend b\n  server s 127.0.0.1:9000\n"
        with bench.running(command, large.HEAD + lines) as pid, contextlib.ExitStack() as clients:
            time.sleep(1.5)
            before = large.megabytes(pid, "RssAnon")
            for _ in range(100):
                clients.enter_context(tls.wrap_socket(socket.create_connection(("127.0.0.1", 443)))).sendall(request)
            time.sleep(2)
            return {"a paused HTTP/2 download, kB": 10 * (large.megabytes(pid, "RssAnon") - before)}

    # A browser's SETTINGS and WINDOW_UPDATE, and the HEADERS of a GET.
    request = (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"\0\4" + (6 << 20).to_bytes(4, "big"))
               + frame(8, 0, 0, (15 << 20).to_bytes(4, "big")) + frame(1, 5, 1, b"\x82\x87\x84\x41\1t"))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.set_alpn_protocols(["h2"])
    sh("sysctl net.ipv4.tcp_rmem='4096 131072 524288' net.ipv4.tcp_wmem='4096 16384 524288'")
    threading.Thread(target=serve_downloads, args=[socket.create_server(("127.0.0.1", 9000))], daemon=True).start()
    return bench.by_turns(measure)


def checks(bench: Bench) -> Rows:
    def ask(command: str) -> str:
        with socket.create_connection(("127.0.0.1", 9999), 60) as connection:
            connection.sendall(f"{command}\n".encode())
            return connection.makefile().read()

    def measure(command: list[str]) -> dict[str, float]:
        lines = ("backend b\n  server-template s 1000 127.0.0.1:9443 check inter 2s ssl ca-file site.pem\n"
                 "global\n  stats socket ipv4@127.0.0.1:9999\n")
        with bench.running(command, large.HEAD + lines, 9999):
            require(60, lambda: large.get("/up"), "the balancer serves")
            seconds, end = [], time.monotonic() + 6
            while (began := time.monotonic()) < end:
                ask("show version")
                seconds.append(time.monotonic() - began)
                time.sleep(0.03)
            names, *rows = (line.split(",") for line in ask("show stat b 4 -1").strip().splitlines())
        return {"1000 TLS checks every 2 s: failed checks": sum(int(row[names.index("chkfail")]) for row in rows),
                "1000 TLS checks: the socket's slowest response, ms": 1000 * max(seconds)}

    server = "global\n  nbthread 1\n  maxconn 4000\nfrontend f\n  timeout client 9s\n  bind :9443 ssl crt site.pem\n"
    with bench.running([large.HAPROXY, "-q"], server, 9443):
        return bench.by_turns(measure, shares_openssl=False)


CASES: dict[str, Callable[[Bench], Rows]] = {
    "start": start, "paused": paused, "checks": checks, "rest": rest, "site": site,
    "map": lambda bench: apply(bench, large.MAP, large.write_map, large.OnRivalsLibraries),
    "2000": lambda bench: apply(bench, large.CERTIFICATES, large.write_certificates, large.OnRivalsLibraries),
    "4000": lambda bench: apply(
        bench, "4000 certificates", functools.partial(large.write_certificates, count=4000), stack.Stack)}


def report(row: str, results: dict[str, list[float]]) -> None:
    cells = {name: results[name] for name in (OURS, BEFORE, RIVAL) if name in results}
    for other in BEFORE, RIVAL:
        if statistics.median(results.get(OURS, [0])) and all(results.get(other, [0])):
            cells[f"to {other}"] = [ours / theirs for ours, theirs in zip(results[OURS], results[other])]
    for column, values in cells.items():
        record("costs", row, column, values)
    texts = [f"{column} {cell(list(map(float, values)))}" for column, values in cells.items()]
    print(f"{row}\n    {'; '.join(texts)}", flush=True)


def measure_case(name: str, programs: dict[str, Path], rounds: int) -> None:
    sh("ip link set lo up")
    for row, results in CASES[name](Bench(programs, rounds)).items():
        report(row, results)


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench costs", description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"only these of: {', '.join(CASES)}")
    parser.add_argument("-r", "--rounds", type=int, default=3)
    parser.add_argument("--before", type=Path, metavar="PROGRAM", help="in place of the last release")
    options = parser.parse_args()
    if os.geteuid() or options.rounds < 1 or set(options.cases) - set(CASES):
        parser.error(f"it needs root, at least one round, and cases among these: {', '.join(CASES)}")
    if subprocess.run([large.HAPROXY, "-v"], capture_output=True).returncode:
        parser.error("it compares with HAProxy 3.2 and 3.4, which tests/originals.sh installs")
    programs = {OURS: PROGRAM, BEFORE: (options.before or stack.release(LAST_RELEASE)).resolve()}
    for name in options.cases or CASES:
        try:
            Sandbox(functools.partial(measure_case, name, programs, options.rounds), 1800).result()
        except Failure as failure:
            sys.exit(f"bench costs: {name}: {failure}")


if __name__ == "__main__":
    main()
