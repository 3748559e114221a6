"""Declares probes, runs the probed program, and records observations."""

import csv
import json
import os
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from time import sleep

from engine import PROGRAMS, ask, put


PROGRAM = PROGRAMS[os.environ.get("PROBED", "buoy")]
PROBES = []
LABELS = set()
ONE = "listen l\n bind 127.0.0.1:8000\n server a 127.0.0.1:9000\n"
HEAD = """global
 stats socket /run/w/ask level admin expose-fd listeners
 log stdout format raw local0
 httpclient.ssl.verify none  # HAProxy would read the system's CAs at each start.
 %s
defaults
 mode http
 log global
 option httplog
 timeout connect 5s
 timeout client 60s
 timeout server 60s
"""


def probe(*keywords):
    """Declares a probe. ConformanceTests compares these keywords with those of ConformanceKeywords.cs."""

    def declare(function):
        PROBES.append(f"{function.__module__.removeprefix('probes.')}.{function.__name__}")
        return function

    return declare


def say(label, value, note=""):
    """Records an observation. The note is not compared, and accepted.toml sees Buoy's as `part`."""
    label = str(label) or "default"
    assert label not in LABELS, f"two observations have the label {label}"
    LABELS.add(label)
    print(json.dumps([label, repr(sorted(value) if isinstance(value, set) else value), note]), flush=True)


def together(**jobs):
    """Makes observations that take time side by side."""
    with ThreadPoolExecutor(len(jobs)) as pool:
        for label, value in zip(jobs, pool.map(lambda job: job(), jobs.values())):
            say(label, value)


def until(condition, limit=10):
    deadline = time.monotonic() + limit
    while not (value := condition()):
        assert time.monotonic() < deadline, "the awaited state did not come"
        sleep(0.05)
    return value


def listen(n, lines="", server="", to="127.0.0.1:9000", bind=""):
    """A section on port 8000 + n. Here and in all other configuration, a bar separates lines."""
    return f"listen l{n}\n bind 127.0.0.1:{8000 + n} {bind}\n {lines}\n" + (
        f" server s{n} {to} {server}\n" if to else ""
    )


def pair(n, frontend="", backend="", to="127.0.0.1:9000"):
    return (
        f"frontend f{n} | bind :{8000 + n} | {frontend} | default_backend b{n}\n"
        + f"backend b{n} | {backend} | server s{n} {to}\n"
    )


def write(proxies, settings=""):
    limit = "" if "maxconn" in settings else "maxconn 4000 | "
    put("lb.cfg", (HEAD % (limit + settings) + proxies + "\n").replace(" | ", "\n "))


def loads(proxies, settings=""):
    write(proxies, settings)
    status = subprocess.run([*PROGRAM, "-c", "-f", "lb.cfg"], capture_output=True).returncode
    assert status in (0, 1), f"the check of the file ended with {status}"
    return status == 0


def pid():
    try:
        found = re.search(r"(?m)^Pid: (\d+)", ask("show info"))
    except OSError:
        return None
    return found and int(found[1])


def try_start(proxies, settings="", args=(), **options):
    """Returns the process once it serves, or None if it has exited."""
    write(proxies, settings)
    before = pid()
    with open("lb.log", "a") as output:
        process = subprocess.Popen([*PROGRAM, "-db", "-f", "lb.cfg", *args], stdout=output, stderr=output, **options)
    until(lambda: process.poll() is not None or pid() not in (None, before), 30)
    return process if process.poll() is None else None


def balancer(proxies, settings="", args=(), **options):
    process = try_start(proxies, settings, args, **options)
    assert process, f"the balancer did not start: {re.findall('ALERT.*', log())}"
    return process


def stop(process):
    process.kill()
    process.wait()


def each(forms, observe, section=listen, settings="", more="", at_once=False):
    """Runs section(n, form) for each form in one balancer, and records observe(n) under the form."""
    process = balancer("".join(section(n, form) for n, form in enumerate(forms)) + more, settings)
    if at_once:
        together(**{str(form): partial(observe, n) for n, form in enumerate(forms)})
    else:
        for n, form in enumerate(forms):
            say(form, observe(n))
    return process


def each_global(forms, proxies, observe):
    """Starts the balancer with each form in its global section, and records observe() under the form."""
    for form in forms:
        process = balancer(proxies, form)
        say(form, observe())
        stop(process)


def log():
    return Path("lb.log").read_text("latin1")


def logged(action, pattern=".+"):
    """Returns the action's result, and the matches in what the log has gained meanwhile."""
    before = len(log())
    result = action()
    sleep(0.3)
    return result, re.findall(pattern, log()[before:])


def rows():
    return list(csv.DictReader(ask("show stat")[2:].splitlines()))


def stat(name):
    return next(row for row in rows() if row["svname"] == name)


def verdict(n):
    """Waits for a health check of the server sN, and returns its result."""
    return until(lambda: stat(f"s{n}")["check_status"].removeprefix("* ").removeprefix("INI"))
