"""Each of three active nodes in turn goes to standby and loses power. Nothing else may run meanwhile."""
import functools
import re
import statistics
import time

import pytest

from lab import traffic
from lab.container import DEBIAN_13
from lab.manual.site import boot, on
from lab.system import now
from lab.year.active import FORMS, ActiveCluster, new_cluster
from lab.year.steps import UNNOTICED
from .test_outages import WARM_UP

pytestmark = [pytest.mark.prepare(call=functools.partial(ActiveCluster.prepare, DEBIAN_13)), pytest.mark.limit(900)]
OUTAGE, CONNECTIONS = 0.5, 24


def power_cut(cluster, dead):
    """For how long new clients were delayed, and the longest wait on a connection of another node."""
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
    delayed = [(target, at) for target, at in seen.delayed if at > began - 0.1]
    starts = [at for _, at in delayed]
    waits = [c.wait for c in others] + [traffic.RETRANSMISSION for target, _ in delayed if is_foreign(target)]
    return max(starts) - min(starts) + seen.interval, max(waits)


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
            boot(node)
            cluster.check(f"the return of {node.name}")
        outages, waits = zip(*rounds)
        figures = (f"its share: {', '.join(f'{s:.2f}' for s in outages)} s; "
                   f"the others' longest wait: {', '.join(f'{s:.3f}' for s in waits)} s")
        record_property("figures", figures)
        assert statistics.median(outages) <= OUTAGE and statistics.median(waits) < traffic.RETRANSMISSION, figures
