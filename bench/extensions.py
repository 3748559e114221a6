#!/usr/bin/env python3
"""./buoy bench extensions [--rounds N] [--requests N]: CPU time per request with Lua, SPOE and FastCGI.

Buoy and HAProxy 3.4 take turns, each with one thread. Needs root, h2load, php-fpm and tests/originals.sh."""
import argparse
import glob
import os
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time

from lab import figures
from lab.system import DEPLOYED

ROOT = pathlib.Path(__file__).resolve().parent.parent
WORKERS = 8
LUA = """core.register_action("usual", {"http-req"}, function(txn)
  local headers = txn.http:req_get_headers()
  txn:set_var("txn.key", headers.host[0] .. txn.sf:path())
end)"""
FPM = f"[global]\nerror_log=/dev/null\n[p]\nuser=root\nlisten=127.0.0.1:9001\npm=static\npm.max_children={WORKERS}\n"

# By name: the clients, and the lines of its section. More clients than PHP has workers would starve under HAProxy.
WORKLOADS = {
    "rules": (32, "http-request set-var(txn.key) base\nhttp-request return"),
    "lua": (32, "http-request lua.usual\nhttp-request return if { var(txn.key) -m found }"),
    "spoe": (32, f"filter spoe engine waf config {ROOT}/examples/spoe/waf.conf\n"
                 "http-request send-spoe-group waf request\nhttp-request return if { var(txn.waf.verdict) -m found }"),
    "fastcgi": (WORKERS // 2, "use-fcgi-app php\nserver s 127.0.0.1:9001 proto fcgi"),
    "fastcgi-close": (WORKERS // 2, "use-fcgi-app closing\nserver s 127.0.0.1:9001 proto fcgi"),
}
COMMON = """global\nnbthread 1\nmaxconn 500\ntune.lua.bool-sample-conversion normal\nlua-load a.lua
defaults\nmode http\ntimeout connect 9s\ntimeout client 9s\ntimeout server 9s
fcgi-app closing\ndocroot "$PWD"\nno option keep-conn
fcgi-app php\ndocroot "$PWD"\nbackend agents\nmode spop\nserver a 127.0.0.1:9000\nlisten l\nbind 127.0.0.1:8000\n"""


def start(port: int, *command: str) -> subprocess.Popen[bytes]:
    process = subprocess.Popen(command, env={**os.environ, "PWD": os.getcwd()}, stderr=subprocess.DEVNULL)
    while process.poll() is None:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return process
        time.sleep(0.05)
    raise SystemExit(f"buoy bench: {command[0]} did not start")


def load(pid: int, clients: int, requests: int) -> float:
    """Gives the process's CPU time so far, in microseconds."""
    report = subprocess.check_output(["h2load", "--h1", f"-c{clients}", f"-n{requests}", "-Haccept: */*",
                                      "-Haccept-language: en", "-Hcookie: a=1", "http://127.0.0.1:8000/a.php"],
                                     text=True)
    if f" {requests} 2xx" not in report:
        raise SystemExit(f"buoy bench: requests failed:\n{report}")
    return sum(int(f.read_text().split()[0]) for f in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1000


def measure(program: list[str], clients: int, requests: int) -> float:
    balancer = start(8000, DEPLOYED, *program, "-db", "-f", "haproxy.cfg")
    before = load(balancer.pid, clients, 500)
    used = load(balancer.pid, clients, requests) - before
    balancer.kill()
    balancer.wait()
    return used / requests


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=20000)
    options = parser.parse_args()
    programs = [os.path.abspath(os.environ["BUOY_PROGRAM"]), "balancer"], [f"{ROOT}/tests/tools/haproxy-3.4.sh"]
    subprocess.check_call(["ip", "link", "set", "lo", "up"])
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        for name, text in {"a.lua": LUA, "a.php": "<?php echo 'hello';", "fpm.conf": FPM}.items():
            pathlib.Path(name).write_text(text)
        start(9000, "python3", f"{ROOT}/examples/spoe/agent.py", "9000")
        start(9001, max(glob.glob("/usr/sbin/php-fpm*"), default="php-fpm"), "-nRF", "-y", "fpm.conf")
        print("workload       Buoy µs  HAProxy µs  ratio (lowest, highest)")
        for name, (clients, lines) in WORKLOADS.items():
            pathlib.Path("haproxy.cfg").write_text(f"{COMMON}{lines}\n")
            rounds = [[measure(p, clients, options.requests) for p in programs] for _ in range(options.rounds)]
            ours, theirs = map(statistics.median, zip(*rounds, strict=True))
            ratios = [a / b for a, b in rounds]
            figures.record("extensions", f"`{name}`", "to HAProxy", ratios)
            print(f"{name:13} {ours:8.1f} {theirs:11.1f}  {statistics.median(ratios):.2f} "
                  f"({min(ratios):.2f}, {max(ratios):.2f})", flush=True)


main()
