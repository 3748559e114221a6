"""
The rows of `./buoy bench site` whose load lasts, with clients and server on other hosts. Buoy and two HAProxy processes
get it at the same time, and CPU time is counted in its last ten seconds. Needs root and a quiet machine.
"""
import argparse
import os
import statistics
import sys
import time
from pathlib import Path

from ..figures import record
from ..network import Host, Switch
from ..sandbox import Sandbox
from ..system import DEPLOYED, PROGRAM, REPOSITORY, WORK, Failure, certificate, now, require
from . import traffic
from .site import FLOATING, ROUTER, SERVER, ports_in_time_wait

ROWS = {"new-http": ("new", 600, f"http://{FLOATING}:80/"), "new-tls": ("new", 120, f"https://{FLOATING}:443/"),
        "kept": ("kept", 1000, f"http://{FLOATING}:80/")}
ROUNDS, ROUND_SECONDS = 5, 2
# After a stall, each waiting request would open a connection. That costs so much that the load never catches up.
MAX_WAITING = 100
LOADER = str(REPOSITORY / "tests/tools/haproxy-3.4.sh")
CONFIG = f"""global
  nbthread 1
  maxconn 4000
  log {ROUTER}:514 local0
defaults
  log global
  mode http
  option httplog
  option redispatch 1
  timeout connect 2s
  timeout client 1m
  timeout server 1m
frontend site
  bind :80
  bind :443 ssl crt {WORK}/site.pem
  option forwardfor
  default_backend web
backend web
  server web1 {SERVER}:{traffic.KEEPING} check
"""


class Side:
    """One balancer with hosts of its own."""

    def __init__(self, command: list[str]) -> None:
        switch, self.client, self.host, server = Switch(), Host("client"), Host("balancer"), Host("server")
        for host, address in (self.client, ROUTER), (self.host, FLOATING), (server, SERVER):
            switch.plug(host, "eth0", f"{address}/24")
        self.host.ip(f"route add default via {ROUTER}")
        self.client.rules("input", "udp dport 514 drop")
        self.servers = traffic.servers(server)
        self.process = self.host.spawn(DEPLOYED, *command, "-db", "-f", WORK / "site.cfg")
        require(30, lambda: ":443" in self.host.run("ss", "-Hltn"), "the balancer listens")
        self.micros: list[float] = []
        self.rates: list[float] = []

    def cpu_seconds(self) -> float:
        threads = Path(f"/proc/{self.process.pid}").glob("task/*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def measure(row: str, options: argparse.Namespace) -> None:
    (WORK / "site.pem").write_text(certificate("www.example.com"))
    (WORK / "site.cfg").write_text(CONFIG)
    builds = {"Buoy": PROGRAM} | ({"before": options.before.resolve()} if options.before else {})
    sides = {name: Side(["env", f"NEWEST_PROGRAM={program}", LOADER, "balancer"]) for name, program in builds.items()}
    sides |= {name: Side([LOADER]) for name in ("HAProxy", "noise")}
    loads = [(side, traffic.clients(side.client, *ROWS[row], MAX_WAITING)) for side in sides.values()]
    time.sleep(options.seconds - ROUNDS * ROUND_SECONDS)
    for _ in range(ROUNDS):
        before = [(side.cpu_seconds(), sum(clients.counts().values())) for side, clients in loads]
        began = now()
        time.sleep(ROUND_SECONDS)
        for (side, clients), (cpu, requests) in zip(loads, before):
            ended = sum(clients.counts().values()) - requests
            side.micros.append(1e6 * (side.cpu_seconds() - cpu) / ended)
            side.rates.append(ended / (now() - began))
    for name, (side, clients) in zip(sides, loads):
        ratios = [ours / theirs for ours, theirs in zip(side.micros, sides["HAProxy"].micros)]
        failed = sum(count for outcome, count in clients.counts().items() if outcome != "served")
        waiting = ports_in_time_wait(side.host)
        print(f"| {row} | {name} | {statistics.median(ratios):.2f} | {statistics.median(side.micros):.0f} | {waiting} "
              f"| {failed} | {statistics.median(side.rates):.0f} |", flush=True)
        if name in ("Buoy", "noise"):
            record("site-lasting", f"`{row}`", "CPU time" if name == "Buoy" else name, ratios)
        if name == "Buoy":
            record("site-lasting", f"`{row}`", "ports in TIME_WAIT", [float(waiting)])
            record("site-lasting", f"`{row}`", "failed requests", [float(failed)])
            record("site-lasting", f"`{row}`", "requests a second", side.rates)


def main() -> None:
    parser = argparse.ArgumentParser("./buoy bench site --lasting", description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"only these of: {', '.join(ROWS)}")
    parser.add_argument("-s", "--seconds", type=int, default=70)
    parser.add_argument("--before", type=Path, metavar="PROGRAM", help="adds another build of Buoy")
    options = parser.parse_args()
    if os.geteuid() or options.seconds < ROUNDS * ROUND_SECONDS or not set(options.rows) <= set(ROWS):
        parser.error(f"it needs root, at least {ROUNDS * ROUND_SECONDS} seconds, and rows of: {', '.join(ROWS)}")
    print("| row | balancer | CPU ratio | CPU µs | ports in TIME_WAIT | failed requests | requests a second |")
    print("| --- " * 7 + "|")
    for row in options.rows or ROWS:
        try:
            Sandbox(lambda: measure(row, options), options.seconds + 900).result()
        except Failure as failure:
            sys.exit(f"bench site: {failure}")


if __name__ == "__main__":
    main()
