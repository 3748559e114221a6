"""Each of three active nodes in turn goes to standby and loses power. Nothing else may run meanwhile."""
import functools
import re
import statistics
import time

import pytest

from lab import traffic
from lab.container import DEBIAN_13
from lab.manual.pages import await_status
from lab.manual.site import boot, on
from lab.system import now
from lab.year.active import FORMS, ActiveCluster, new_cluster
from lab.year.steps import UNNOTICED
from .test_outages import WARM_UP

pytestmark = [pytest.mark.prepare(call=functools.partial(ActiveCluster.prepare, DEBIAN_13)), pytest.mark.limit(900)]
OUTAGE, CONNECTIONS = 0.5, 24


def power_cut(cluster, dead):
    """
    For how long new clients were hit, and which part of them. Then the longest wait on another node's connections,
    which are used every 0.1 s, and how many requests to another node's address were delayed.
    """
    targets = [f"{protocol}@{address}" for protocol in ("tcp", "http") for address in cluster.addresses]
    client = traffic.Client(cluster.client, targets, 0.005)
    client.open(["echo"] * (CONNECTIONS // len(cluster.addresses)))
    time.sleep(WARM_UP)
    cluster.await_protection(CONNECTIONS)
    own = cluster.listed(dead)
    ports = set(map(int, re.findall(r"\.30:(\d+)", dead.run("ss", "-Htn", "state", "established"))))
    client.forget_waits()
    began = now()
    dead.cut_power()
    time.sleep(2.5)
    seen = client.end(5)

    def is_foreign(target):
        return target.split("@")[1] not in own

    # A protected connection has no socket, so behind a router its node is not known.
    others = [c for c in seen.connections if is_foreign(c.target) or (c.protocol == "http" and c.port not in ports)]
    assert not [c for c in seen.connections if c.why and (c.protocol == "tcp" or c in others or c.why == "hangs")]
    starts = [at for target, at in seen.delayed if at > began - 0.1 and not is_foreign(target)]
    first, last = min(starts), max(starts)
    # Behind a router a new client's node is not known either, but about two thirds must be served meanwhile.
    served = sum(first < at < last for times in seen.served.values() for at in times)
    strays = sum(at > began and is_foreign(target) for target, at in seen.delayed)
    return last - first + seen.interval, len(starts) / (len(starts) + served), max(c.wait for c in others), strays


@pytest.mark.parametrize("form", FORMS)
def test_all_active(form, record_property, pytestconfig):
    with ActiveCluster.running(form, pytestconfig.option.logs) as cluster:
        new_cluster(cluster)
        cluster.add_third()
        cluster.check("the way in")
        with cluster.clients("standby", UNNOTICED):
            for node in cluster.nodes:
                on(node, f"crm --wait node standby {node.name}")
                cluster.await_owners(*(other for other in cluster.nodes if other is not node))
                on(node, f"crm --wait node online {node.name}")
                cluster.await_owners(*cluster.nodes)
        rounds = []
        for node in cluster.nodes:
            rounds.append(power_cut(cluster, node))
            # Only a container can boot within the token. A machine is seen to be offline first.
            await_status(next(other for other in cluster.nodes if other is not node), f"{node.name} is offline")
            boot(node)
            cluster.check(f"the return of {node.name}")
        figures = "; ".join(f"{100 * part:.0f} % of new clients for {seconds:.2f} s, others wait {wait:.2f} s, "
                            f"{strays} of theirs delayed" for seconds, part, wait, strays in rounds)
        record_property("figures", figures)
        seconds, part, wait, strays = map(statistics.median, zip(*rounds))
        assert seconds <= OUTAGE and part < 0.5 and wait < traffic.RETRANSMISSION and not strays, figures
