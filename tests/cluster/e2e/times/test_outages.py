"""The outages that README promises, each as the median of five on one boot. Nothing else may run meanwhile."""
import statistics
import time

import pytest

from lab import container
from lab.booted.configurations import CONFIGURATIONS
from lab.booted.site import Site
from lab.booted.verdict import (EVENTS, NO_SERVICE, OUTAGE, OUTAGE_WHEN_PLANNED, OUTAGE_WITH_WITNESS, measure,
                                prediction)
from lab.faults import FAULTS
from lab.figures import record
from lab.known import Broken
from lab.system import now, require, until

pytestmark = pytest.mark.prepare(call=container.debian)
LIMITS = {"example/move": OUTAGE_WHEN_PLANNED, "example/powercut": OUTAGE, "witness/powercut": OUTAGE_WITH_WITNESS,
          "example/kill-balancer": OUTAGE}
# The manual takes the plain power cut from the chart, which has the rivals too.
TITLES = {"example/move": "a planned move", "witness/powercut": "a power cut, with a witness",
          "example/kill-balancer": "the balancer is killed"}
ROUNDS = 5
DROP = "table inet hang { chain out { type filter hook output priority 0; tcp dport 9 drop; }; }"
# A node that has just joined takes over early only when it knows its neighbours and has the witness's vote.
WARM_UP = 3.5


def outage(site, event, ready):
    """What the client saw, and the least that this proves."""
    site.start_client()
    time.sleep(WARM_UP if event.fault == "powercut" else 1)
    require(30, lambda: ready in site.active.attempt("buoy status")[1], "a standby is ready")
    began, fault = now(), FAULTS[event.fault](site, site.active) or iter(())
    next(fault, None)
    time.sleep(1.5)
    until(NO_SERVICE, site.is_served)
    seen = site.client.end()
    assert not site.refused
    assert event.fault == "kill_balancer" or site.owners.others(site.active.number, began), "nothing has moved"
    next(fault, None)
    figures = measure(seen, began, site.configuration.protects, 0)
    assert not figures.wrong_bytes and (event.kind == "crash" or not figures.failed), figures
    # The client sees each end of an outage up to one interval off.
    return figures.outage, max(0, figures.outage - 2 * seen.interval)


def add_hanging_probe(site):
    """It must delay no failover. Its SYNs are dropped, so `buoy probe add` would refuse it."""
    for node in site.nodes:
        node.write("/etc/systemd/system/buoy.service.d/hang.conf", f"[Service]\nExecStartPre=nft '{DROP}'\n")
        node.shell(f"nft '{DROP}'")
    site.nodes[0].shell("crm configure property buoy-probe-hangs: probe-url=https://site.test:9/ "
                        f"probe-address={site.configuration.addresses[0]}")
    require(40, lambda: "no connection within 5 s" in site.nodes[0].attempt("buoy status")[1], "the probe hangs", 1)


@pytest.mark.parametrize("name", LIMITS)
def test_median(name, record_property):
    judge_median(name, record_property, is_probed=False)


@pytest.mark.parametrize("name", LIMITS)
def test_beside_a_hanging_probe(name, record_property):
    judge_median(name, record_property, is_probed=True)


def judge_median(name, record_property, is_probed):
    configuration, event = name.split("/")
    with (site := Site(CONFIGURATIONS[configuration])).journals():
        site.start()
        if event == "kill-balancer":
            # Each round is a restart in place. By default the third within a minute would move the floating IP.
            site.nodes[0].shell("crm_attribute --type rsc_defaults --name migration-threshold --update INFINITY")
        if is_probed:
            add_hanging_probe(site)
        ready = "is ready to take over" if is_probed else "a failover would work"
        seen, outages = zip(*(outage(site, EVENTS[event], ready) for _ in range(ROUNDS)))
        if name in TITLES and not is_probed:
            record("outages", TITLES[name], "outage, s", seen)
        predicted = prediction(site.next_to(site.active).attempt("buoy check")[1], EVENTS[event])
        median, limit = statistics.median(outages), min(LIMITS[name], predicted or NO_SERVICE)
        figures = f"median {median:.2f} s ({min(outages):.2f} to {max(outages):.2f}), limit {limit} s"
        record_property("figures", figures)
        if median > limit or max(outages) > NO_SERVICE:
            raise Broken({"outage": figures})
