"""Seeded, overlapping faults on booted machines that run the package, under traffic whose every byte is checked."""
import re
import threading
import time
from dataclasses import replace

import pytest

from lab import container, turns, verdicts
from lab.booted import nemesis
from lab.booted.configurations import CONFIGURATIONS
from lab.booted.site import Site
from lab.booted.verdict import failure, measure
from lab.faults import parse
from lab.system import now, until
from lab.traffic import USUAL

pytestmark = [pytest.mark.prepare(call=container.debian), pytest.mark.limit(1200)]
RECOVERY = 45
# TCP's back-off after ten seconds without a network is lateness, not loss.
LAST_BYTES = 15


def inflict(site, steps):
    """More connections open in the middle of each longer wait."""
    waits = [step.seconds for step in steps if step.fault == "wait"]
    for i, seconds in enumerate(waits):
        if seconds >= 2:
            threading.Timer(sum(waits[:i]) + seconds / 2, site.client.open, kwargs={"wait": False}).start()
    site.play(steps, site.active)
    for node in site.nodes:
        node.power_on()
    return [step for step in steps if step.fault != "wait"]


def client_findings(c, seen, figures, steps):
    over = [each for each in seen.connections if each.opened and each.why]
    promised = [each for each in over
                if nemesis.is_promised(each.opened, c.protects(each.protocol), steps, c.nodes > 2 or bool(c.arbiter))]
    return {"ended": promised, "left-hanging": [each for each in over if each.why == "hangs" and each not in promised],
            "wrong-bytes": figures.wrong_bytes, "failed": nemesis.is_planned(steps) and figures.failed,
            "two-owners": figures.two_owners > nemesis.longest_two_owners(steps, c.routed) and figures.two_owners}


def leftovers(site):
    """What is still there although every client has gone."""
    found, addresses = [], "|".join(map(re.escape, site.configuration.addresses))
    for node in site.nodes:
        lines = node.attempt(r"""for p in $(find /proc/[0-9]*/exe -lname '*/buoy*' -o -lname '*/haproxy*'); do
            xargs -0 <${p%exe}cmdline; done 2>/dev/null""")[1].splitlines()
        balancers = sum("haproxy.cfg" in line for line in lines)
        # Debian's HAProxy runs as a master and a worker.
        if balancers > (1 if site.configuration.package == "buoy" else 2) or len(lines) - balancers != 1:
            found.append(f"{node.name} runs {lines}")
        state = node.attempt("ip -br addr; ip route show table all; nft list ruleset | grep -A4 'set guarded'; "
                             "buoy metrics | grep -E '^buoy_(draining|spliced|kept)_conn.* [1-9]'")[1]
        unwanted = r"192\.168\.4\.27|^buoy_" + ("" if node is site.active else rf"|({addresses})\b")
        found += [f"{node.name}: {line.strip()}" for line in state.splitlines() if re.search(unwanted, line)]
    return found


def still_protects(site):
    """New connections are spliced on the active node, and the other nodes know them."""
    def count(node):
        metric = "spliced" if node is site.active else "kept"
        return int((re.findall(rf"(?m)^buoy_{metric}_connections (\d+)", node.attempt("buoy metrics")[1]) or [0])[0])

    site.start_client(["tcp"])
    site.client.open()
    result = until(8, lambda: min(map(count, site.nodes)) >= len(USUAL) * len(site.configuration.addresses), 0.5)
    site.client.end()
    return result


def cluster_findings(site):
    # A second look could meet a process that only runs for a moment, such as a check of haproxy.cfg.
    left = [] if until(15, lambda: not leftovers(site), 1) else leftovers(site)
    status = site.active.attempt("crm_mon -1f; buoy metrics")[1]
    no_spare = r"buoy_node_can_take_over\S* 0|\S+ migration-threshold=(?:2 fail-count=[2-9]|\d+ fail-count=1000000)"
    return {"left-over": left, "unprotected": site.configuration.protects("tcp") and not still_protects(site),
            "no-spare-node": re.findall(no_spare, status)}


def play(site, steps):
    site.start_client()
    site.client.open()
    time.sleep(2.5)
    began, first, site.refused, site.undone = now(), site.active, [], []
    steps, stalls = turns.calm(lambda: inflict(site, steps))
    # A node that was alone may have had an older configuration, in which there was nothing to undo.
    if site.undone and nemesis.may_lose_changes(steps) and until(30, lambda: all(map(site.sees_all, site.nodes))):
        for command in site.undone:
            site.anywhere(command)
    stuck = site.settle(RECOVERY)
    wrong = verdicts.lasting_wrong_status(site.nodes, lambda: site.client.unserved() < 1)
    seen = site.client.end(LAST_BYTES)
    seen.stalls += stalls
    figures = measure(seen, began, site.configuration.protects, site.owners.overlap(began))
    print(f"    {figures}", *site.refused, sep="\n    ")
    findings = client_findings(site.configuration, seen, figures, steps) | wrong
    findings |= verdicts.needless(site.owners.others(first.number, began), [], verdicts.calm_until(steps))
    findings |= {"needs-a-human": stuck} if stuck else cluster_findings(site)
    if any(findings.values()):
        raise failure({promise: str(what) for promise, what in findings.items() if what}, figures.stall)
    site.active.attempt("crm resource cleanup")


def test_seeds(seeds, pytestconfig):
    option = pytestconfig.option
    c = replace(CONFIGURATIONS[option.configuration], splice=option.splice == "on")
    scenarios = {seed: parse(option.scenario or nemesis.draw(seed, c.nodes), c.nodes) for seed in seeds}
    with (site := Site(c)).journals(option.logs):
        site.allow_clock_steps()
        site.start()
        for seed, steps in scenarios.items():
            print(f"seed {seed}: {'; '.join(map(str, steps))}")
            play(site, steps)
