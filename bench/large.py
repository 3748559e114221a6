"""
The CPU time and memory of large configurations, beside HAProxy 3.4. All programs take turns, and use the same OpenSSL.
Needs root and tests/originals.sh.
"""
import argparse
import contextlib
import functools
import os
import platform
import re
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from lab import stack
from lab.figures import cell, record
from lab.machine import Machine
from lab.sandbox import Sandbox
from lab.scale.site import Cluster, Site
from lab.system import DEPLOYED, ORIGINALS, PROGRAM, REPOSITORY, WORK, Failure, require, sh

HAPROXY, RIVAL, OURS = str(REPOSITORY / "tests/tools/haproxy-3.4.sh"), "HAProxy", "Buoy"
MAP, CERTIFICATES, SERVERS = "1,000,000 map entries", "2000 certificates", "10,000 servers"
START, SCRAPES = "a start, CPU ms", 3
HEAD = """global
  nbthread 2
  maxconn 4000
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
frontend f
  bind :80
  monitor-uri /up
"""


def write_map(directory: Path, named: Path) -> str:
    (directory / "map").write_text("".join(f"host{n}.example.test b{n % 1000}\n" for n in range(1_000_000)))
    return f"  http-request return hdr backend %[hdr(host),map({named}/map)]\n"


def write_certificates(directory: Path, named: Path, count: int = 2000) -> str:
    """Each file has a key, a certificate and its issuer. The names are edited, since nobody checks the signatures."""
    sh(f"""cd {directory}; mkdir -p certs; new='openssl req -x509 -newkey rsa:2048 -nodes'
        $new -keyout ca.key -out ca -subj /CN=issuer
        $new -keyout key -out der -outform der -subj /CN=site0000.test -addext subjectAltName=DNS:site0000.test \
            -CA ca -CAkey ca.key""")
    der, rest = (directory / "der").read_bytes(), (directory / "ca").read_text() + (directory / "key").read_text()
    for n in range(count):
        own = ssl.DER_cert_to_PEM_cert(der.replace(b"site0000", b"site%04d" % n))
        (directory / f"certs/{n}.pem").write_text(own + rest)
    return f"  bind :443 ssl crt {named}/certs\n"


def write_servers(directory: Path, named: Path) -> str:
    servers = "".join(f"  server s{n} 127.0.0.1:{9000 + n}\n" for n in range(10))
    return "  http-request use-service prometheus-exporter\n" + "".join(f"backend b{n}\n{servers}" for n in range(1000))


# Each writes its files into a directory that the balancer knows as `named`, and gives its lines of haproxy.cfg.
CASES: dict[str, Callable[[Path, Path], str]] = {
    MAP: write_map, CERTIFICATES: write_certificates, SERVERS: write_servers}


def get(path: str) -> bool:
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 80), 60) as connection:
        connection.sendall(f"GET {path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n".encode())
        is_served = connection.recv(12).endswith(b"200")
        while connection.recv(1 << 20):
            pass
        return is_served
    return False


def cpu_ms(pid: int) -> float:
    return sum(int(thread.read_text().split()[0]) for thread in Path(f"/proc/{pid}").glob("task/*/schedstat")) / 1e6


def megabytes(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) * 1024 / 1e6


def start(command: list[str], config: Path, scrapes: bool) -> dict[str, float]:
    process = subprocess.Popen([DEPLOYED, *command, "-db", "-f", config])
    try:
        require(60, lambda: get("/up"), "the balancer serves", 0.05)
        # What a program puts off until its first tick belongs to the start.
        time.sleep(1.2)
        found = {START: cpu_ms(process.pid), "memory after it, MB": megabytes(process.pid, "VmRSS")}
        if scrapes:
            if not all(get("/metrics") for _ in range(SCRAPES)):
                raise Failure("a scrape has failed")
            found["a scrape, CPU ms"] = (cpu_ms(process.pid) - found[START]) / SCRAPES
        return found | {"peak memory, MB": megabytes(process.pid, "VmHWM")}
    finally:
        process.kill()
        process.wait()


class OnRivalsLibraries(stack.Stack):
    def enable(self, node: Machine) -> None:
        libraries = f"/usr/lib/{platform.machine()}-linux-gnu"
        node.enable("buoy", f"exec unshare -m sh -c 'mount -B {ORIGINALS}{libraries} {libraries}; exec buoy cluster'")


def node_cpu_ms(node: Machine) -> float:
    """Of all its processes, and of their children that have exited."""
    ticks = 0
    for stat in Path(f"/proc/{node.init()}/root/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            ticks += sum(map(int, stat.read_text().rpartition(")")[2].split()[11:15]))
    return 1000 * ticks / os.sysconf("SC_CLK_TCK")


def is_idle(node: Machine) -> bool:
    before = node_cpu_ms(node)
    time.sleep(2)
    return node_cpu_ms(node) - before < 100


def apply(cluster: Cluster, case: str) -> float:
    """What it costs the active node to put the files into use on both nodes."""
    node, named = cluster.active, Path(stack.HAPROXY_CFG).parent
    lines = CASES[case](node.file(str(named)), named)
    before = node_cpu_ms(node)
    node.write(stack.HAPROXY_CFG, HEAD + lines)
    node.shell("buoy apply", 180)
    require(120, functools.partial(is_idle, node), "the node is idle")
    return node_cpu_ms(node) - before


def report(row: str, results: dict[str, list[float]]) -> None:
    cells = []
    for name, values in results.items():
        ratios = [value / rivals for value, rivals in zip(values, results[RIVAL])]
        cells.append(f"{statistics.median(values):.0f}" + ("" if name == RIVAL else f"; {cell(ratios)}"))
        if name != RIVAL:
            record("large", row, f"{name} to {RIVAL}", ratios)
        record("large", row, name, [round(statistics.median(values))])
    print(f"| {row} | {' | '.join(cells)} |", flush=True)


def measure(options: argparse.Namespace) -> None:
    programs = {OURS: PROGRAM} | ({"before": options.before.resolve()} if options.before else {})
    commands = {name: ["env", f"NEWEST_PROGRAM={path}", HAPROXY, "balancer"] for name, path in programs.items()}
    commands[RIVAL] = [HAPROXY, "-q"]
    sh("ip link set lo up")
    site = Site()
    print(f"| median; ratio to {RIVAL} | {' | '.join(commands)} |\n|{' --- |' * (len(commands) + 1)}")
    for case in (case for case in CASES if options.only in case):
        directory = Path(tempfile.mkdtemp(dir=WORK))
        (directory / "cfg").write_text(HEAD + CASES[case](directory, directory))
        rows: dict[str, dict[str, list[float]]] = {}
        for number in range(options.rounds):
            for name in reversed(commands) if number % 2 else commands:
                for row, value in start(commands[name], directory / "cfg", scrapes=case == SERVERS).items():
                    rows.setdefault(row, {}).setdefault(name, []).append(value)
        for row, results in rows.items():
            report(f"{case}: {row}", results)
        if case == SERVERS or options.no_apply:
            continue
        applies = {}
        for name, program in programs.items():
            cluster = Cluster(site, OnRivalsLibraries(program), settings="protection=off")
            applies[name] = [apply(cluster, case)]
            for node in cluster.nodes:
                node.cut_power()
        # HAProxy's reload is the start of a new process.
        report(f"{case}: `buoy apply` or a reload, CPU ms", applies | {RIVAL: [statistics.median(rows[START][RIVAL])]})


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench large", description=__doc__)
    parser.add_argument("-r", "--rounds", type=int, default=3)
    parser.add_argument("--only", default="", metavar="TEXT", help="the case whose title has this")
    parser.add_argument("--before", type=Path, metavar="PROGRAM", help="adds another build of Buoy")
    parser.add_argument("--no-apply", action="store_true", help="leaves out the rows that need a pair")
    options = parser.parse_args()
    if os.geteuid() or options.rounds < 1 or not any(options.only in case for case in CASES):
        parser.error(f"it needs root, at least one round, and one of these cases: {'; '.join(CASES)}")
    if subprocess.run([HAPROXY, "-v"], capture_output=True).returncode:
        parser.error("it compares with HAProxy 3.4, which tests/originals.sh installs")
    try:
        Sandbox(lambda: measure(options), 3600).result()
    except Failure as failure:
        sys.exit(f"bench large: {failure}")


if __name__ == "__main__":
    main()
