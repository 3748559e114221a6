"""One run: one balancer with one file, in a sandbox of its own."""

import contextlib
import csv
import json
import os
import re
import resource
import signal
import socket
import subprocess
import time
import traceback
from collections.abc import Callable
from typing import NamedTuple

from . import client, sandbox, standins, traffic
from .config import Config, Place, Record, ServerLine, after, seconds
from .kinds import lacks_target

# A second file gives the twin a socket to ask, and brings the first checks forward.
EXTRA = "global\n stats socket /twin/ask level admin\n max-spread-checks 200\n no strict-limits\n"
DEPLOYED = " chroot /twin/empty\n uid 65534\n gid 65534\n"
COLUMNS = "status weight act bck check_status check_code mode algo cookie".split()
COLUMNS += "stot dreq dresp ereq econ eresp hrsp_2xx hrsp_3xx hrsp_4xx hrsp_5xx".split()


def can_be_confined(config: Config) -> bool:
    """False if the file sets its own root or user, or needs files or privileges while it serves."""
    own = r"^\s*(chroot|user|uid|group|gid)\s+\S+\s*$|external-check|usesrc|^\s*(server|log)\s.*(\s/|unix@)"
    return not re.search(own, config.text, re.MULTILINE)


class Inputs(NamedTuple):
    config: Config
    shared: list[str]
    beside: dict[str, str]
    keys: dict[str, str]


def ask(command: str) -> str:
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(20)
        s.connect("/twin/ask")
        s.sendall(command.encode() + b"\n")
        return s.makefile(encoding="latin1").read()


def table() -> dict[str, dict[str, str]]:
    return {f"{r['# pxname']}/{r['svname']}": r for r in csv.DictReader(ask("show stat").splitlines())}


def wait(limit: float, condition: Callable[[], bool]) -> bool:
    end = time.time() + limit
    while time.time() < end:
        with contextlib.suppress(OSError):
            if condition():
                return True
        time.sleep(0.25)
    return False


class Lab(standins.Surroundings):
    def __init__(self, config: Config) -> None:
        super().__init__(config)
        self.silent: list[int] = []
        self.answers: dict[int, Record] = {}
        self.states: dict[str, Record] = {}
        self.log: list[str] = []
        self.servers: dict[Place, standins.Server] = {}

    def surround(self) -> None:
        config = self.config
        places: dict[Place, list[ServerLine]] = {}
        root = next((w[1] for w in config.lines if w[0] == "chroot"), "")
        for server in (s for b in config.backends.values() for s in b.servers):
            for at in server.places:
                places.setdefault(at, []).append(server)
        for at, servers in places.items():
            if not config.is_frontend(at):
                with contextlib.suppress(OSError):
                    self.servers[at] = standins.Server(self, (root + at[0], None) if at[0][0] == "/" else at, servers)
        for at in config.nameservers:
            standins.spawn(standins.nameserver, self.net.bound(at, socket.SOCK_DGRAM), config)
        for at in config.logs:
            for place in {at, (root + at[0], None) if at[1] is None else at}:
                standins.spawn(standins.syslog, self.net.bound(place, socket.SOCK_DGRAM), at[0], self.log)

    def send_all(self, phase: str, first: int, requests: list[Record]) -> None:
        for number, r in enumerate(requests, first):
            self.requests[number] = r | {"phase": phase}
            self.answers[number] = (
                client.send(self, number, r) if self.silent.count(r["bind"]) < 3 else {"end": "not sent"}
            )
            self.silent += [r["bind"]] * (self.answers[number].get("end") == "no answer")

    def note(self, phase: str, columns: list[str]) -> None:
        time.sleep(0.2)
        self.states[phase] = {
            name: {c: (row.get(c) or "").lstrip("* ").split(" ")[0] for c in columns} for name, row in table().items()
        }

    def settle(self, servers: dict[str, ServerLine], state: str, count: tuple[str, str]) -> None:
        """Waits for the checks to notice. Checks that would take more than seven seconds are overridden."""
        for name, s in servers.items():
            if seconds(after(s.words, "inter", "2s")) * int(after(s.words, *count)) > 7 or "downinter" in s.words:
                ask(f"set server {name} health {state.lower()}")
        wait(12, lambda: all(row["status"].startswith(state) for name, row in table().items() if name in servers))

    def exercise(self) -> None:
        config = self.config
        requests, routes = traffic.derive(config)
        time.sleep(2 if config.of("resolvers") else 0.3)
        wait(6, lambda: not any("INI" in r["check_status"] and "MAINT" not in r["status"] for r in table().values()))
        self.note("start", COLUMNS[:9])
        self.send_all("up", 0, [r for r in requests if "burst" not in r][:1900])
        arrived = [self.requests[n] for n, seen in list(self.arrivals.items()) if not lacks_target(seen[0])]
        good = {
            name: r
            for name, rs in routes.items()
            for r in sorted(rs, key=lambda r: bool(r["tls"]))
            if r | {"why": "spread 0", "phase": "up"} in arrived
        }
        self.send_all("up", 1900, traffic.shaped(config, good))
        self.note("up", COLUMNS)
        self.fail_servers(good)
        for i, r in enumerate([r for r in requests if "burst" in r][:2]):
            self.send_all("burst", 5000 + 300 * i, [{"src": f"203.0.113.{100 + i}"} | r] * r["burst"])
        time.sleep(0.3)
        servers = [name for name in self.states["up"] if not name.endswith("END")]
        self.states["commands"] = {name: {"get weight": ask("get weight " + name).strip()} for name in servers}

    def fail_servers(self, good: dict[str, Record]) -> None:
        """One server each of up to four backends stops, is noticed, and returns."""
        config = self.config
        ways = {
            name: [r] * min(3, len(config.backends[name].servers)) + traffic.with_cookies(config.backends[name], r)[:1]
            for name, r in sorted(good.items(), key=lambda x: -len(config.backends[x[0]].servers))[:4]
        }
        lost = {
            at
            for way in ways
            for s in config.backends[way].servers[:1]
            if not s.template
            for at in s.places
            if at in self.servers
        }
        checked = {
            f"{b.name}/{s.name}": s
            for b in config.backends.values()
            for s in b.servers
            if s.places <= lost and self.states["up"].get(f"{b.name}/{s.name}", {}).get("status") == "UP"
        }

        def each_backend(phase: str, first: int) -> None:
            for t in [standins.spawn(self.send_all, phase, first + 5 * i, rs) for i, rs in enumerate(ways.values())]:
                t.join()

        for name in checked:
            ask("disable health " + name)
        for at in lost:
            self.servers[at].stop()
        time.sleep(0.2)
        each_backend("unnoticed", 2000)
        for name, server in checked.items():
            ask("enable health " + name)
            # That command leaves HAProxy's server with init-state down at "UP 0/3", from where it never goes down.
            if "init-state" in server.words:
                ask(f"set server {name} health up")
        if checked:
            self.settle(checked, "DOWN", ("fall", "3"))
            each_backend("down", 3000)
            self.note("down", COLUMNS[:4])
        for at in lost:
            self.servers[at].start()
        self.settle(checked, "UP", ("rise", "2"))
        each_backend("back", 4000)
        self.note("back", COLUMNS[:4])


def inside(inputs: Inputs, text: str, program: str) -> Record:
    config, shared, beside, keys = inputs
    sandbox.make_root(shared)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    sandbox.write("/twin/haproxy.cfg", text)
    os.makedirs("/twin/empty", exist_ok=True)
    sandbox.write("/twin/extra.cfg", EXTRA + (DEPLOYED if can_be_confined(config) else ""))
    result: Record = {"file": text, "stubs": sandbox.make_files(config, beside, keys)}

    # Both programs take their role and their log tag from this name.
    os.symlink(program, "/twin/haproxy")
    env, command = config.env | {"PATH": "/usr/sbin:/usr/bin"}, ["/twin/haproxy", "-f", "/twin/haproxy.cfg"]
    lab = Lab(config)
    lab.surround()
    lab.net.enter(True)
    p = subprocess.Popen(
        command + ["-f", "/twin/extra.cfg", "-db"],
        env=env,
        stdin=subprocess.DEVNULL,
        stdout=open("/twin/out", "a"),
        stderr=open("/twin/err", "a"),
    )
    result["starts"] = wait(120, lambda: p.poll() is not None or "Pid" in ask("show info")) and p.poll() is None
    if result["starts"]:
        lab.exercise()
        result["fired"] = [n for n in config.rules if "proc.twin" in text and "value=" in ask(f"get var proc.twin{n}")]
        result["backends"] = {
            n: int(r["stot"] or 0)
            for n, r in table().items()
            if r["svname"] == "BACKEND" and r["# pxname"] in config.backends and config.backends[r["# pxname"]].servers
        }
    log = (
        lab.log
        + ["stdout " + line for line in sandbox.read("/twin/out").splitlines()]
        + ["stderr " + line for line in sandbox.read("/twin/err").splitlines() if line[:1] not in "[ "]
    )
    return result | {
        "output": sandbox.read("/twin/err")[:5000],
        "requests": lab.requests,
        "answers": lab.answers,
        "arrivals": lab.arrivals,
        "log": log,
        "probes": {k: sorted(v) for k, v in list(lab.probes.items())},
        "states": lab.states,
    }


def start(path: str, inputs: Inputs, text: str, program: str) -> int:
    """Runs inside() as the first process of new namespaces, so all ends with it. The result goes to PATH."""
    if pid := os.fork():
        return pid
    try:
        out = open(path, "w")
        sandbox.libc.prctl(1, signal.SIGKILL)
        sandbox.must(sandbox.libc.unshare(sandbox.PIDS))
        if os.fork():
            signal.alarm(400)
            os.wait()
        else:
            sandbox.libc.prctl(1, signal.SIGKILL)
            try:
                sandbox.must(sandbox.libc.unshare(sandbox.NET | sandbox.MOUNTS | sandbox.UTS | sandbox.IPC))
                result = inside(inputs, text, program)
            except Exception:
                result = {"broken": traceback.format_exc()}
            out.write(json.dumps(result))
            out.close()
    finally:
        os._exit(0)
