"""The promise matrix: what clients notice of each event in each configuration, and what `buoy check` predicted."""
import dataclasses
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from lab import container, turns, verdicts
from lab.booted.configurations import CONFIGURATIONS, OWN_SERVICES
from lab.booted.site import Site
from lab.booted.verdict import EVENTS, HANG, LEASE, NODE_IS_DEAF, broken, failure, measure, miscounted, prediction
from lab.system import LOGS, now, require, until

pytestmark = pytest.mark.prepare(call=container.with_nginx)
# Connections are protected after 200 ms, and a new witness grants nothing for a token's time.
WARM_UP = 3.5
# After an event the cluster may act once more, when the token (3 s) and the consensus (3.6 s) have run out.
AFTERMATH = 8
RECOVERY = 15
# No other cell begins its event for at least so long. A command gets up to a second more.
ALONE = 0.6
PLANNED_AT_ONCE = 3


def prepare(site):
    site.start()
    if site.configuration.history == "draining":
        # HTTP connections cannot move, so they keep the node draining. They are not part of the figures.
        site.start_client(["http"])
        site.draining, before = site.client, site.active
        site.draining.open()
        site.draining.hold()
        site.inflict("move", before, 1)
    site.start_client()
    if site.configuration.history == "draining":
        require(10, lambda: before.name in site.active.attempt("buoy drain")[1], f"{before.name} drains")
    if site.configuration.history == "returned":
        (passive := site.next_to(site.active)).cut_power()
        require(60, lambda: not site.sees_all(site.active), f"{passive.name} is missed")
        passive.power_on()
        site.require_rest()


def play(site, event):
    site.client.open()
    time.sleep(WARM_UP)
    node = site.active if event.node == "active" else site.next_to(site.active)
    with ThreadPoolExecutor() as pool, turns.lock("event"):
        require(5, lambda: site.is_served() and site.owners.current()[0] == [site.active.number],
                f"{site.active.name} still serves before the event")
        site.client.forget_waits()
        began, fault = now(), pool.submit(site.inflict, event.fault, node, event.seconds)
        wait([fault], 0 if event.seconds else 1)
        time.sleep(ALONE)
    fault.result()
    time.sleep(max(2, began + (event.seconds or 0) + AFTERMATH - now()))
    until(RECOVERY, site.is_served)
    findings = verdicts.lasting_wrong_status(site.nodes, lambda: site.client.unserved() < HANG)
    seen = site.client.end(HANG + 2)
    if event.kind == "unnoticed" and (event.node == "passive" or event.fault == "reload"):
        # A node that receives nothing must take the other for dead. That split brain has a verdict of its own.
        since = began + event.seconds + 2 * LEASE if event.fault == "drop_in" else began
        findings |= verdicts.needless(site.owners.others(site.active.number, since), [])
    assert not site.refused
    assert event.fault not in ("standby", "move") or [node.number] not in site.owners.current(), "nothing has moved"
    return seen, began, findings


@pytest.fixture(autouse=True)
def spare_cpu(name, worker_id, pytestconfig):
    """Six cells saturate two cores, and then the lab's own gaps exceed the 0.1 s of a planned event."""
    event = EVENTS[name.split("/")[1]]
    if event.kind != "crash" and event.node == "active" and worker_id != "master" and not pytestconfig.option.gate:
        with turns.lock(f"planned{int(worker_id.removeprefix('gw')) % PLANNED_AT_ONCE}"):
            yield
    else:
        yield


@pytest.mark.parametrize("name", [
    *(f"{configuration}/{event}" for event in EVENTS for configuration in CONFIGURATIONS),
    *(f"{own}/{event}" for event in ("standby", "move", "restart", "poweroff", "powercut") for own in OWN_SERVICES)])
def test_cell(name, pytestconfig, record_property):
    c, event = (CONFIGURATIONS | OWN_SERVICES)[name.split("/")[0]], EVENTS[name.split("/")[1]]
    if name == "fencing/passive-in":
        # A passive node that receives nothing has lost the active one, and switches it off.
        event = dataclasses.replace(event, kind="crash", predicted_by=NODE_IS_DEAF)
    if name == "nginx/kill-balancer":
        c = dataclasses.replace(c, slow_because="its check runs once a second")
        event = dataclasses.replace(event, predicted_by="the service dies")
    with turns.busy(), (site := Site(c)).journals():
        prepare(site)
        predicted = prediction(site.active.attempt("buoy check")[1], event)
    with site.journals(pytestconfig.option.logs):
        (seen, began, findings), stalls = turns.calm(lambda: play(site, event))
        # Logs and the machines' end cost CPU time too.
        with turns.busy():
            seen.stalls += stalls
            f = measure(seen, began, c.protects, site.owners.overlap(began))
        (LOGS / "client.log").write_text(f"began at {began}, {began - now() + time.time()}\n{seen}\n")
        record_property("figures", f"{f}, predicted {'-' if predicted is None else predicted}")
        promises = (miscounted(f, seen, event, bool(c.slow_because and predicted)) if pytestconfig.option.gate
                    else broken(f, event, predicted, bool(c.arbiter), bool(c.slow_because), c.routed))
        if findings := findings | dict.fromkeys(promises, str(f)):
            raise failure(findings, f.stall)
