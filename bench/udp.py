#!/usr/bin/env python3
"""./buoy bench udp [--rounds N] [--requests N]: CPU time per datagram of udp-lb, beside nginx's stream module.

Both take turns, each with one thread and no log. 32 clients send together, and every datagram is checked.
Needs root, nginx and libnginx-mod-stream."""
import argparse
import os
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time

from lab import figures
from lab.system import DEPLOYED

CLIENTS = 32
MODULE = "/usr/lib/nginx/modules/ngx_stream_module.so"

# By name: the requests in a flow, and the responses to each. None is any number.
WORKLOADS = {"dns": (1, 1), "flow": (None, None), "syslog": (1, 0)}


def configure(requests: int | None, responses: int | None) -> None:
    lines = [] if requests is None else [f"proxy-requests {requests}", f"proxy-responses {responses}"]
    pathlib.Path("haproxy.cfg").write_text("\n".join(
        ["global", "nbthread 1", "udp-lb u", "dgram-bind :8000", *lines, "server s 127.0.0.1:9000\n"]))
    limits = "".join(f"{line.replace('-', '_')};" for line in lines)
    pathlib.Path("nginx.conf").write_text(
        f"load_module {MODULE}; daemon off; master_process off; pid pid; events {{ multi_accept on; }}\n"
        f"stream {{ server {{ listen 8000 udp; {limits} proxy_pass 127.0.0.1:9000; }} }}\n")


def bound(port: int) -> socket.socket:
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.bind(("127.0.0.1", port))
    s.settimeout(10)
    return s


def load(pid: int, clients: list[socket.socket], server: socket.socket, bursts: int, responds: bool) -> float:
    """Gives the process's CPU time so far, in microseconds."""
    texts = [b"%064d" % i for i in range(CLIENTS)]
    for _ in range(bursts):
        for client, text in zip(clients, texts, strict=True):
            client.sendto(text, ("127.0.0.1", 8000))
        arrived = [server.recvfrom(99) for _ in clients]
        for request in arrived if responds else []:
            server.sendto(*request)
        if texts != ([client.recv(99) for client in clients] if responds else sorted(text for text, _ in arrived)):
            raise SystemExit("buoy bench: a datagram was changed, or went to the wrong client")
    return sum(int(f.read_text().split()[0]) for f in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1000


def measure(command: list[str], bursts: int, responds: bool) -> float:
    with subprocess.Popen(command) as balancer, bound(9000) as server:
        try:
            while f":{8000:04X} " not in pathlib.Path("/proc/net/udp").read_text():
                if balancer.poll() is not None:
                    raise SystemExit(f"buoy bench: {command[0]} did not start")
                time.sleep(0.02)
            clients = [bound(0) for _ in range(CLIENTS)]
            before = load(balancer.pid, clients, server, 20, responds)
            return (load(balancer.pid, clients, server, bursts, responds) - before) / (bursts * CLIENTS)
        finally:
            balancer.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=20000)
    options = parser.parse_args()
    if not os.path.exists(MODULE):
        raise SystemExit("buoy bench: install nginx-light and libnginx-mod-stream")
    commands = ([DEPLOYED, os.path.abspath(os.environ["BUOY_PROGRAM"]), "balancer", "-db", "-f", "haproxy.cfg"],
                ["nginx", "-p", ".", "-e", "stderr", "-c", "nginx.conf"])
    subprocess.check_call(["ip", "link", "set", "lo", "up"])
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        print("workload  Buoy µs  nginx µs  ratio (lowest, highest)")
        for name, (requests, responses) in WORKLOADS.items():
            configure(requests, responses)
            bursts = max(1, options.requests // CLIENTS)
            rounds = [[measure(c, bursts, responses != 0) for c in commands] for _ in range(options.rounds)]
            ours, theirs = map(statistics.median, zip(*rounds, strict=True))
            ratios = [a / b for a, b in rounds]
            figures.record("udp", f"`{name}`", "to nginx", ratios)
            print(f"{name:8} {ours:8.1f} {theirs:9.1f}  {statistics.median(ratios):.2f} "
                  f"({min(ratios):.2f}, {max(ratios):.2f})", flush=True)


main()
