"""The tutorial's pair under 150 s of mixed load, with an apply, a move and a full link."""
import time

from lab.busy import traffic
from lab.busy.site import URL, Site, ports_in_time_wait, tutorial_file
from lab.scale.site import cpu_seconds, megabytes, processes
from lab.stack import HAPROXY_CFG
from lab.system import now

NEW_PER_SECOND = 600
OTHER_LOAD = {"kept clients that POST": ("posting", 100, "/"), "HTTP/2 clients": ("http2", 100, "/"),
              "an HTTP/2 server": ("new", 20, "/http2"), "a server that closes": ("posting", 10, "/closing")}
# The load can fill two cores. A queue of clients would then look like a leak, so few wait while growth is measured.
FEW_WAITING = 50
# On a full CPU the client's own queue delays its requests. The file's `timeout http-request` is 10 s.
MAX_QUEUE_SECONDS = 8
# HAProxy leaves none under this load.
MAX_TIME_WAIT, MAX_GROWTH = 100, 1.5
# New clients a second. Their number is capped while they wait, so a slow balancer would fail no request.
MIN_RATES = {"from 55 to 65 s": 200, "behind the full link": 100}
# The nodes' logs then tell when a request failed, and its termination state.
LOG_FAILED_REQUESTS = "  log global\n  log stdout format raw local0 err\n  option log-separate-errors\n"


class Run:
    def __init__(self):
        self.site = Site(config=tutorial_file().replace("  log global\n", LOG_FAILED_REQUESTS))
        self.first_moves = self.site.moves()
        self.clients = {name: traffic.clients(self.site.client, kind, number, URL + path)
                        for name, (kind, number, path) in OTHER_LOAD.items()}
        self.new_clients = traffic.clients(self.site.client, "new", NEW_PER_SECOND, URL + "/", FEW_WAITING)
        self.began, self.statuses, self.time_wait = now(), set(), 0

    def go_on_until(self, second, watches_status=True):
        while (left := self.began + second - now()) > 0:
            time.sleep(min(left, 5))
            for node in self.site.nodes:
                self.time_wait = max(self.time_wait, ports_in_time_wait(node))
                if watches_status:
                    self.statuses.add(node.attempt("buoy status")[1].partition("\n")[0])

    def let_new_clients_queue(self, served_per_second):
        """Returns the outcomes of the new clients so far."""
        first = self.new_clients
        first.stop()
        waiting = min(traffic.MAX_WAITING, round(MAX_QUEUE_SECONDS * served_per_second))
        self.new_clients = traffic.clients(self.site.client, "new", NEW_PER_SECOND, URL + "/", waiting)
        return first.result()

    def with_rate(self, work):
        """Its result, and the new clients that were served in a second meanwhile."""
        began, before = now(), self.new_clients.counts().get("served", 0)
        result = work()
        return result, (self.new_clients.counts().get("served", 0) - before) / (now() - began)

    def cpu_seconds_of_load(self):
        return sum(each.cpu_seconds() for each in [self.site.servers, self.new_clients, *self.clients.values()])

    def cost_at(self, second):
        """Of the active node, over the ten seconds before. A shared machine's speed varies, so CPU time is relative."""
        self.go_on_until(second - 10)
        active = self.site.nodes[:1]
        cpu, cpu_of_load, descriptors = cpu_seconds(active), self.cpu_seconds_of_load(), []
        for step in range(1, 6):
            self.go_on_until(second - 10 + 2 * step, watches_status=step == 5)
            descriptors.append(sum(len(list(process.glob("fd/*"))) for process in processes(active)))
        share = (cpu_seconds(active) - cpu) / (self.cpu_seconds_of_load() - cpu_of_load)
        return {"% of the load's CPU time": 100 * share, "descriptors": sorted(descriptors)[2], "MB": megabytes(active)}


def test_endurance(record_property):
    run = Run()
    site, first = run.site, run.site.nodes[0]
    early = run.cost_at(15)
    run.go_on_until(55)
    late, late_rate = run.with_rate(lambda: run.cost_at(65))
    results = {"the first new clients": run.let_new_clients_queue(late_rate)}
    run.go_on_until(70)
    commands = [first.attempt(f"echo '# a change' >>{HAPROXY_CFG}; buoy apply")]
    run.go_on_until(90)
    commands.append(first.attempt("buoy move lb2"))
    run.go_on_until(100)
    site.limit_links(100)
    run.clients["downloads"] = traffic.clients(site.client, "downloading", 300, URL + "/download")
    _, limited_rate = run.with_rate(lambda: run.go_on_until(150, watches_status=False))
    rates = {"from 55 to 65 s": late_rate, "behind the full link": limited_rate}
    run.clients["new clients"] = run.new_clients
    for clients in run.clients.values():
        clients.stop()
    results |= {name: clients.result() for name, clients in run.clients.items()}
    served = {name: counts.pop("served", 0) for name, counts in results.items()}
    record_property("figures", f"{sum(served.values())} requests, {run.time_wait} ports in TIME_WAIT; "
                    + ", ".join(f"{early[what]:.0f} and then {late[what]:.0f} {what}" for what in early)
                    + "; new clients a second: " + ", ".join(f"{rate:.0f} {when}" for when, rate in rates.items()))

    faults = {
        "failed requests": {name: errors for name, errors in results.items() if errors or not served[name]},
        "too few new clients": {when: rate for when, rate in rates.items() if rate < MIN_RATES[when]},
        "failed commands": [output for status, output in commands if status],
        "POSTs that ran twice": site.servers.counts(),
        "further moves": site.moves() - run.first_moves - 1,
        "statuses": [line for line in run.statuses if not line.startswith("OK")],
        "ports in TIME_WAIT": run.time_wait > MAX_TIME_WAIT and run.time_wait,
        "growth": {what: (early[what], late[what]) for what in early if late[what] > MAX_GROWTH * early[what]}}
    assert not any(faults.values()), "\n".join(f"{what}: {found}" for what, found in faults.items() if found)
