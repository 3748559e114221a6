"""Seeded, overlapping faults on booted machines that run the package, under traffic whose every byte is checked."""
import argparse
import json
import random
import re
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import browser
import scenarios
from cluster import Cluster
from configurations import CONFIGURATIONS
from faults import Faults
from machines import HERE, REPOSITORY, Images, LabError, isolate, now, sh, until, watched
from traffic import KINDS
from verdict import STALL, measure

RESULTS = REPOSITORY / "out/nemesis"
RECOVERY = 45
# TCP's back-off after ten seconds without a network is lateness, not loss.
LAST_BYTES = 15
VOID_RUNS = 3


class Nemesis:
    def __init__(self, images, configuration, splice):
        self.images, self.configuration, self.splice, self.cluster = images, configuration, splice, None
        self.clock = sh("mktemp -p /run/lab").strip()
        sh(f"gcc -O2 -shared -fPIC -o {self.clock} '{HERE}/clock.c'")

    def begin(self):
        """A cluster at rest with a new client. Machines are kept from round to round, until something breaks."""
        if not self.cluster:
            self.cluster = Cluster(self.images, self.configuration, self.splice)
            for m in self.cluster.machines:
                shutil.copyfile(self.clock, m.root / "usr/lib/clock.so")
                m.write("/etc/clock-step", "\0" * 8)
                m.write("/etc/systemd/system/buoy.service.d/clock.conf",
                        "[Service]\nEnvironment=LD_PRELOAD=/usr/lib/clock.so\n")
            self.cluster.start()
        self.cluster.start_client()
        self.cluster.require_rest()
        return self.cluster

    def discard(self, name):
        self.cluster.save_logs(RESULTS / name)
        self.cluster.close()
        self.cluster = None

    def protects(self, protocol):
        return self.splice == "on" and self.configuration.protects(protocol)

    def inflict(self, steps, faults):
        """Starts each fault at its time. They do not wait for each other."""
        def run(step):
            getattr(faults, step.fault)(nodes[step.node], step.seconds)
            step.ended = now()

        machines, first = self.cluster.machines, self.cluster.active.number - 1
        nodes, running = dict(zip("ABC", machines[first:] + machines[:first])), []
        with ThreadPoolExecutor(len(steps)) as pool:
            for step in steps:
                if step.fault == "wait":
                    time.sleep(step.seconds / 2)
                    if step.seconds >= 2:
                        self.cluster.client.ask("open")
                    time.sleep(step.seconds / 2)
                else:
                    step.began = now()
                    running.append(pool.submit(run, step))
        for each in running:
            each.result()
        for m in machines:
            m.power_on()
        return [step for step in steps if step.fault != "wait"]

    def client_findings(self, seen, figures, steps, began):
        def describe(connections):
            return [f"{c['protocol']} {c['kind']} at {c['ended'] - began:.1f} s: {c['why']}" for c in connections]

        over = [c for c in seen["connections"] if c["opened"] and c["why"]]
        needs_quorum = self.configuration.nodes > 2 or bool(self.configuration.arbiter)
        promised = [c for c in over
                    if scenarios.is_promised(c["opened"], self.protects(c["protocol"]), steps, needs_quorum)]
        return {
            "connections ended": describe(promised),
            "clients left hanging": describe(c for c in over if c["why"] == "hangs" and c not in promised),
            "wrong bytes": figures.wrong_bytes,
            "two owners": figures.two_owners > scenarios.longest_two_owners(steps, self.configuration.routed)
            and f"for {figures.two_owners:.2f} s",
            "requests failed": scenarios.is_planned(steps) and figures.failed,
        }

    def leftovers(self):
        """What is still there although every client has gone."""
        found, addresses = [], "|".join(map(re.escape, self.configuration.addresses))
        for m in self.cluster.machines:
            lines = list(m.processes().values())
            balancers = sum("haproxy.cfg" in line for line in lines)
            # Debian's HAProxy runs as a master and a worker.
            if balancers > (1 if self.configuration.package == "buoy" else 2) or len(lines) - balancers != 1:
                found.append(f"{m.name} runs {lines}")
            state = m.run("ip -br addr; ip route show table all; nft list tables | grep -v netdev; "
                          "buoy metrics | grep -E '^buoy_(draining|spliced|kept)_conn.* [1-9]'")[1]
            unwanted = r"192\.168\.4\.27|^buoy_" + ("" if m is self.cluster.active else rf"|({addresses})\b|^table")
            found += [f"{m.name}: {line.strip()}" for line in state.splitlines() if re.search(unwanted, line)]
        return found

    def still_protects(self):
        """New connections are spliced on the active node, and the other nodes know them."""
        def count(m):
            metric = "spliced" if m is self.cluster.active else "kept"
            return int((re.findall(rf"(?m)^buoy_{metric}_connections (\d+)", m.run("buoy metrics")[1]) or [0])[0])

        self.cluster.start_client(["tcp"])
        self.cluster.client.open()
        wanted = len(KINDS) * len(self.configuration.addresses)
        result = until(8, lambda: min(map(count, self.cluster.machines)) >= wanted, 0.5)
        self.cluster.client.ask("end 0")
        return result

    def cluster_findings(self):
        # A second look could meet a process that only runs for a moment, such as a check of haproxy.cfg.
        left = [] if until(15, lambda: not self.leftovers(), 1) else self.leftovers()
        status = self.cluster.active.run("crm_mon -1f; buoy metrics")[1]
        return {
            "left over": left,
            "protection is off": self.protects("tcp") and not self.still_protects() and "for new connections",
            "no spare node": re.findall(
                r"buoy_node_can_take_over\S* 0|\S+ migration-threshold=(?:2 fail-count=[2-9]|\d+ fail-count=1000000)",
                status),
        }

    def round(self, name, scenario):
        """True if all was as promised; None if something broke while the machine stalled."""
        cluster = self.begin()
        cluster.client.open()
        time.sleep(2.5)
        faults, began = Faults(cluster, random.Random(scenario)), now()
        steps, stalls = watched(lambda: self.inflict(scenarios.parse(scenario, len(cluster.machines)), faults))
        if scenarios.may_lose_changes(steps):
            faults.undo_again()
        stuck = cluster.settle(RECOVERY)
        seen = cluster.client.ask(f"end {LAST_BYTES}")
        seen["stalls"] += stalls
        figures = measure(seen, began, self.protects)
        findings = self.client_findings(seen, figures, steps, began)
        findings |= {"needs a human": stuck} if stuck else self.cluster_findings()
        findings = {kind: what for kind, what in findings.items() if what}
        # A stall explains no corruption, and no cluster that stays broken.
        is_void = findings and figures.stall >= STALL and not stuck and not figures.wrong_bytes
        print(f"{name}: {scenario}\n    outage {figures.outage:.2f} s, {figures.failed} requests failed, "
              f"{figures.ended} of {figures.connections} connections ended"
              + "".join(f"\n    note: {text}" for text in faults.refused)
              + (f"\n    void, the machine stalled for {figures.stall:.2f} s:" if is_void else "")
              + "".join(f"\n    BROKEN, {kind}: {what}" for kind, what in findings.items()), flush=True)
        if findings:
            self.discard(name)
            (RESULTS / name / "client.json").write_text(json.dumps(seen | {"began": began}))
        else:
            cluster.active.run("crm resource cleanup")
        return None if is_void else not findings


def counted(run):
    """The result of the first run that is not void."""
    for _ in range(1 + VOID_RUNS):
        if (result := run()) is not None:
            return result
    return False


def browser_steps(images):
    """With the example's files as they are. One result for each event and delay."""
    def rest():
        cluster.start_client()
        cluster.require_rest()
        cluster.client.ask("end 0")

    def request_step():
        rest()
        seconds = browser.cut_a_request(cluster)
        is_kept = seconds is not None and seconds <= browser.ALLOWED
        print("a request during a powercut: " + ("no reset" if seconds is None else f"reset after {seconds:.2f} s")
              + (": ok" if is_kept else ": FAILED"), flush=True)
        return is_kept

    def step(event, delay):
        rest()
        page, stalls = watched(lambda: browser.press_f5(cluster, chromium, event, delay))
        saw, is_kept = browser.judge(page, event, delay)
        is_void = not is_kept and browser.is_statistics(page) and any(b - a >= STALL for a, b in stalls)
        print(f"F5 {delay} s after {event}: {saw}: "
              + ("ok" if is_kept else "void, the machine stalled" if is_void else "FAILED"), flush=True)
        if not is_kept:
            cluster.save_logs(RESULTS / f"browser-{event}-{delay}")
        return None if is_void else is_kept

    cluster = Cluster(images, CONFIGURATIONS["example"])
    cluster.start()
    chromium = browser.Chromium(cluster.lab)
    try:
        return [request_step(),
                *(counted(lambda: step(event, delay)) for event in browser.EVENTS for delay in browser.DELAYS)]
    finally:
        chromium.close()
        cluster.close()


def main():
    parser = argparse.ArgumentParser(
        "./buoy test --long nemesis", description=__doc__,
        epilog="A seed gives the same scenario, not the same timing. A is the active node at the start, B the next. "
               f"Planned: {', '.join(scenarios.PLANNED)}. Unplanned: {', '.join(scenarios.UNPLANNED)}.")
    parser.add_argument("--configuration", default="http-tls", metavar="NAME",
                        choices=[name for name, each in CONFIGURATIONS.items() if not each.history and not each.fences],
                        help="one of %(choices)s (default: %(default)s)")
    parser.add_argument("--splice", choices=("on", "off"), default="on", help="off: with BUOY_SPLICE=off")
    parser.add_argument("--seed", type=int, default=1, help="of the first round (default: 1)")
    parser.add_argument("--rounds", type=int, default=10, help="0 leaves only F5 (default: 10)")
    parser.add_argument("--scenario", help="these steps in each round, such as 'standby A 5; wait 1; powercut B 2'")
    parser.add_argument("--no-browser", action="store_true", help="leave out F5 in Chromium")
    parser.add_argument("--packages", metavar="DIR", help="test the packages in DIR instead of this checkout's")
    options = parser.parse_args()
    configuration = CONFIGURATIONS[options.configuration]
    if options.scenario:
        scenarios.parse(options.scenario, configuration.nodes)
    isolate(gcc="gcc", bird="bird2", **({} if options.no_browser else {"chromium": "chromium"}))
    shutil.rmtree(RESULTS, ignore_errors=True)
    began, images = now(), Images(options.packages)
    results = [] if options.no_browser else browser_steps(images)
    nemesis = Nemesis(images, configuration, options.splice)
    for seed in range(options.seed, options.seed + options.rounds):
        name = f"round-{seed}" if options.scenario else f"seed-{seed}"
        scenario = options.scenario or scenarios.draw(seed, configuration.nodes)
        results.append(counted(lambda: nemesis.round(name, scenario)))
    print(f"{(now() - began) / 60:.1f} min. Logs of what broke: {RESULTS.relative_to(REPOSITORY)}")
    print(f"{results.count(True)} passed, {results.count(False)} failed, 0 skipped")
    return 0 if all(results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (LabError, ValueError) as problem:
        sys.exit(str(problem))
