"""Moves and crashes at the usual size and at ten times that. They need the machine for themselves."""
import time

import pytest

from lab import stack
from lab.scale import load
from lab.scale.site import BESIDE, HTTP, TCP, Cluster, Site, megabytes, metric, share_of_core
from lab.system import now, require

TURN = "buoy_daemon_longest_turn_seconds"


@pytest.fixture
def note(record_property):
    return lambda text: record_property("figures", text)


def rest(cluster, note, full=False):
    """With --full it waits until the daemon's start has left the metric."""
    time.sleep(max(6, cluster.since + 57 - now() if full else 0))
    note(f"the active node at rest: {share_of_core([cluster.active], 4):.1%} of a core, "
         f"{megabytes([cluster.active]):.0f} MB, longest turn {metric(cluster.active, TURN):.3f} s")


def move(cluster, note):
    """No request fails."""
    requests, began = cluster.request(load.Traffic(HTTP, 200)), now()
    cluster.active.shell("crm node standby")
    require(60, lambda: not cluster.held(cluster.active), "all floating IPs have left", 0.1)
    seconds = now() - began
    time.sleep(3)
    failed = load.finish(requests).failed
    note(f"a move takes {seconds:.1f} s, {len(failed)} requests fail, "
         f"longest turn {max(metric(node, TURN) for node in cluster.nodes):.3f} s")
    assert cluster.has_all(cluster.passive[0]) and not failed


def crash(cluster, note):
    """No client has to repeat its SYN twice."""
    requests = cluster.request(load.Traffic(HTTP, 200))
    time.sleep(1.5)
    cluster.active.cut_power()
    time.sleep(8)
    failed = load.finish(requests).failed
    note(f"a crash fails requests for {max(failed) - min(failed):.2f} s, "
         f"longest turn {max(metric(node, TURN) for node in cluster.passive):.3f} s")
    assert max(failed) - min(failed) < 1


@pytest.mark.parametrize("count", [25, 250])
@pytest.mark.parametrize("event", [move, crash])
def test_floating_ips(event, count, note):
    cluster = Cluster(Site(), stack.Stack(), addresses=count)
    web, api = cluster.hold(HTTP, 250), cluster.hold(TCP, 250)
    # The firewall is shared, and nft waits for a ruleset that does not change.
    cluster.active.shell("nft add table inet own; nft 'add chain inet own c; add rule inet own c counter'", 10)
    assert cluster.active.shell("nft list ruleset", 10).count("chain ") < 20
    rest(cluster, note)
    event(cluster, note)
    assert load.count(api, "served") == 250
    assert load.count(web, "served") == 250 if event is move else load.count(web, "open") == 0


@pytest.mark.parametrize("count", [1, 25, 250])
@pytest.mark.parametrize("crashes", [False, True], ids=["move", "crash"])
def test_first_clients(crashes, count):
    """Connections that begin just when their floating IP arrives must be able to outlive the next failover."""
    cluster = Cluster(Site(), stack.Stack(), addresses=count)
    successor = cluster.passive[0]
    time.sleep(4)
    requests = cluster.request(load.Traffic(TCP, 200, lasts=100_000))
    time.sleep(1)
    if crashes:
        cluster.active.cut_power()
    else:
        cluster.active.shell("crm node standby")
    require(60, lambda: cluster.has_all(successor) and (crashes or not cluster.held(cluster.active)), "all have moved")
    time.sleep(5)
    # The only node that is left reports connections that it has handed to the kernel with this reason.
    assert metric(successor, "buoy_unprotected.*no_other_node" if crashes else "buoy_protected_connections") > 500
    assert metric(successor, "buoy_unprotected.*no_answer") == 0
    load.finish(requests)


@pytest.mark.parametrize("nodes, addresses", [(3, 60), (16, 1)])
def test_nodes(nodes, addresses, note):
    cluster = Cluster(Site(), stack.Stack(), nodes, addresses)
    rest(cluster, note)
    crash(cluster, note)


@pytest.mark.parametrize("count", [20_000, 200_000])
@pytest.mark.parametrize("event", [move, crash])
def test_idle_clients(event, count, note, pytestconfig):
    """Their sockets belong to processes beside the balancer, which may not get so many descriptors."""
    cluster = Cluster(site := Site(count), stack.Stack())
    for node in cluster.nodes:
        site.serve(node, BESIDE)
    clients = cluster.hold(BESIDE, count)
    rest(cluster, note, pytestconfig.option.full)
    began = now()
    event(cluster, note)
    if event is move:
        assert load.count(clients, "served") == count
    else:
        require(60, lambda: load.count(clients, "open") == 0, "every client has got a reset", 1)
        note(f"all clients have a reset within {now() - began:.0f} s")


@pytest.mark.parametrize("count", [20_000, 200_000])
def test_protected_connections(count, note, pytestconfig):
    cluster = Cluster(Site(count), stack.Stack())
    # Connections that wait for protection take descriptors, of which a test machine may allow only 20,000.
    clients = cluster.hold(TCP, count, lambda opened: require(
        60, lambda: metric(cluster.passive[0], "buoy_protected_connections") == opened, f"{opened} are protected", 1))
    rest(cluster, note, pytestconfig.option.full)
    crash(cluster, note)
    assert load.count(clients, "served") == count


def test_status_of_many_floating_ips(note):
    cluster = Cluster(Site(), stack.Stack(), addresses=200)
    require(60, lambda: cluster.active.shell("buoy status || true").startswith("OK"), "the status is OK", 1)
    for change in ("true", f"crm node standby {cluster.passive[0].name}"):
        cluster.active.shell(change)
        for command in ("status", "metrics"):
            began = now()
            cluster.active.shell(f"buoy {command} || [ $? = 1 ]")
            seconds = now() - began
            note(f"buoy {command} takes {seconds:.2f} s")
            assert seconds < 1
