#!/usr/bin/env python3
"""./buoy bench http3 [--rounds N] [--same-libraries]: CPU time with HTTP/3, beside HAProxy 3.4.

They take turns, each with one thread. Needs root, tests/balancer/http3/packages.sh and tests/originals.sh."""
import argparse
import csv
import os
import pathlib
import socket
import statistics
import subprocess
import tempfile

from lab import figures
from lab.system import DEPLOYED, PROGRAM, REPOSITORY, certificate, require

# By name: the path, the connections, and the requests on each, 100 at once.
WORKLOADS = {"own": ("/own", 1, 30000), "small": ("/small", 1, 15000), "bulk": ("/bulk", 10, 8),
             "handshake": ("/own", 100, 1)}
SMALL, BULK = 100, 1 << 20
DEFAULTS = "defaults\nmode http\ntimeout connect 9s\ntimeout client 9s\ntimeout server 9s\n"
SERVER = f"""global\nnbthread 1\ntune.bufsize {2 * BULK}\n{DEFAULTS}frontend f\nbind 127.0.0.1:8000
http-request return content-type text/plain file bulk if {{ path /bulk }}
http-request return content-type text/plain file small\n"""
BALANCER = f"""global\nnbthread 1\nmaxconn 500\nlimited-quic\nstats socket ipv4@127.0.0.1:8001\n{DEFAULTS}listen l
bind quic4@127.0.0.1:4433 ssl crt site.pem alpn h3 curves X25519 ciphersuites TLS_AES_128_GCM_SHA256
http-request return content-type text/plain file small if {{ path /own }}
http-reuse always\nserver s 127.0.0.1:8000\n"""


def start(port: int, program: list[str], file: str) -> subprocess.Popen[bytes]:
    process = subprocess.Popen([DEPLOYED, *program, "-q", "-db", "-f", file])
    require(20, lambda: socket.socket().connect_ex(("127.0.0.1", port)) == 0, f"{program} starts", 0.02)
    return process


def load(pid: int, path: str, connections: int, requests: int) -> tuple[float, int, int]:
    """Gives the process's CPU time in microseconds, its good responses and their bytes, all so far."""
    for _ in range(connections):
        subprocess.run(["gtlsclient", "-q", "--exit-on-all-streams-close", "--groups=-GROUP-ALL:+GROUP-X25519",
                        f"-n{requests}", "127.0.0.1", "4433", f"https://site{path}"], check=True, timeout=60)
    used = sum(int(f.read_text().split()[0]) for f in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1000
    with socket.create_connection(("127.0.0.1", 8001)) as api:
        api.sendall(b"show stat\n")
        row = next(csv.DictReader(api.makefile()))
    return used, int(row["hrsp_2xx"]), int(row["bout"])


def measure(program: list[str], path: str, connections: int, requests: int) -> float:
    balancer = start(8001, program, "haproxy.cfg")
    before = load(balancer.pid, path, 1, min(requests, 500))
    used, responses, sent = (b - a for a, b in zip(before, load(balancer.pid, path, connections, requests)))
    balancer.kill()
    balancer.wait()
    # HAProxy 3.4 counts only the bytes that come from a server.
    least = {"/own": 0, "/small": SMALL, "/bulk": BULK}[path]
    if responses != connections * requests or sent < responses * least:
        raise SystemExit(f"buoy bench: {program} gave {responses} of {connections * requests} responses, {sent} bytes")
    return used / responses


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--same-libraries", action="store_true", help="run Buoy on HAProxy's OpenSSL and C library")
    options = parser.parse_args()
    haproxy, buoy = [f"{REPOSITORY}/tests/tools/haproxy-3.4.sh"], [str(PROGRAM), "balancer"]
    programs = ["env", f"NEWEST_PROGRAM={PROGRAM}", *haproxy, "balancer"] if options.same_libraries else buoy, haproxy
    subprocess.check_call(["ip", "link", "set", "lo", "up"])
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        for name, text in {"server.cfg": SERVER, "haproxy.cfg": BALANCER, "site.pem": certificate("site"),
                           "small": "x" * SMALL, "bulk": "x" * BULK}.items():
            pathlib.Path(name).write_text(text)
        start(8000, haproxy, "server.cfg")
        print("workload   Buoy µs  HAProxy µs  ratio (lowest, highest)")
        for name, workload in WORKLOADS.items():
            rounds = [[measure(program, *workload) for program in programs] for _ in range(options.rounds)]
            ours, theirs = map(statistics.median, zip(*rounds, strict=True))
            ratios = [a / b for a, b in rounds]
            figures.record("http3", f"`{name}`", "to HAProxy", ratios)
            print(f"{name:9} {ours:8.1f} {theirs:11.1f}  {statistics.median(ratios):.2f} "
                  f"({min(ratios):.2f}, {max(ratios):.2f})", flush=True)


main()
