"""The tutorial's pair under light load, with 60 commits and moves that are spread over BUOY_SECONDS."""
import contextlib
import os
import re
import time
from collections import Counter
from statistics import median

import pytest

from lab.busy import traffic
from lab.busy.site import URL, Site, tutorial_file
from lab.scale.site import processes
from lab.stack import HAPROXY_CFG
from lab.system import now, require

SECONDS = int(os.environ.get("BUOY_SECONDS", "0"))
PER_SECOND = {"new": 10, "kept": 10, "http2": 10}
APPLY, RELOAD, MOVE = "buoy apply --yes", "buoy reload", "buoy move"
# Commands and their nodes. Each kind of commit meets both roles, and lb1 is active again at the end.
ROUND, ROUNDS = [(APPLY, 0), (RELOAD, 1), (MOVE, 1), (APPLY, 0), (RELOAD, 1), (MOVE, 0)], 10
# A node keeps 20 revisions, so its state grows for five rounds.
EARLY, EARLY_STATE, LATE = slice(2, 5), slice(5, 7), slice(-3, None)
# A daemon's memory swings by 10 MB from round to round, also after 100 changes.
ALLOWED_GROWTH = {"processes": 0, "MB": 12, "descriptors": 4, "threads": 3, "files": 2, "kB": 100}
# The history of the traffic gets new rows each minute, so it has only a bound.
HISTORY, MAX_HISTORY_KB = "history kB", 10_000


def version_file(version):
    rule = "  default_backend web\n"
    return tutorial_file().replace(rule, f"  http-response set-header X-Version {version}\n{rule}")


def usage(node):
    """By node, owner and unit. Memory is the anonymous part, since the program's pages come and go."""
    found = Counter()
    for process in processes([node]):
        with contextlib.suppress(OSError, IndexError):
            _, word, *_ = (process / "cmdline").read_text().split("\0")
            owner = "balancer" if word.startswith("-") else word
            status = (process / "status").read_text()
            own = {"processes": 1, "MB": int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) / 1000,
                   "descriptors": len(list(process.glob("fd/*"))), "threads": len(list(process.glob("task/*")))}
            found.update({(node.name, owner, unit): value for unit, value in own.items()})
    for file in node.file("/var/lib/buoy").rglob("*"):
        with contextlib.suppress(OSError):
            size = file.lstat().st_size / 1000
            own = {HISTORY: size} if "traffic" in str(file) else {"files": 1, "kB": size}
            found.update({(node.name, "state", unit): value for unit, value in own.items()})
    return found


def change(site, step):
    command, number = ROUND[step % len(ROUND)]
    node = site.nodes[number]
    if command == MOVE:
        node.shell(f"{MOVE} {node.name}")
        return
    node.write(HAPROXY_CFG, version_file(step))
    node.shell(command, 120)
    served = site.client.run("curl", "-skm9", "--noproxy", "*", "-o/dev/null", "-w%header{x-version}", URL)
    assert served == str(step), f"after '{command}' on {node.name}"


def balancers(node):
    return usage(node)[node.name, "balancer", "processes"]


@pytest.mark.skipif(not SECONDS, reason="BUOY_SECONDS=3600 runs it")
@pytest.mark.limit(SECONDS + 1800)
def test_hour(record_property):
    site = Site()
    first_moves, first_balancers = site.moves(), list(map(balancers, site.nodes))
    clients = {kind: traffic.clients(site.client, kind, rate, URL + "/") for kind, rate in PER_SECOND.items()}
    began, steps, samples = now(), ROUNDS * len(ROUND), []
    for step in range(steps):
        change(site, step)
        time.sleep(max(0, began + SECONDS * (step + 1) / steps - now()))
        if (step + 1) % len(ROUND) == 0:
            site.nodes[0].shell("buoy status --wait", 90)
            samples.append(usage(site.nodes[0]) + usage(site.nodes[1]))
    for each in clients.values():
        each.stop()
    results = {kind: each.result() for kind, each in clients.items()}
    served = {kind: counts.pop("served", 0) for kind, counts in results.items()}

    record_property("figures", f"{steps} changes in {now() - began:.0f} s; served: {served}; failed: {results}")
    grown = []
    for key in sorted(set().union(*samples)):
        _, owner, unit = key
        values = [sample[key] for sample in samples]
        line = f"{' '.join(key)} after each round: {' '.join(f'{value:.0f}' for value in values)}"
        record_property("figures", line)
        growth = median(values[LATE]) - median(values[EARLY_STATE if owner == "state" else EARLY])
        if values[-1] > MAX_HISTORY_KB if unit == HISTORY else growth > ALLOWED_GROWTH[unit]:
            grown.append(line)

    assert all(served.values()) and not any(results.values()), results
    assert not grown, "\n".join(grown)
    assert site.moves() - first_moves == 2 * ROUNDS
    require(90, lambda: list(map(balancers, site.nodes)) == first_balancers, "no previous balancer is left", 1)
