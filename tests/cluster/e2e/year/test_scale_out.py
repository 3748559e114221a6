"""docs/scale-out.md word for word, on booted machines and under traffic."""
import functools
import json
import re
import time

import pytest

from lab.container import DEBIAN_13
from lab.manual.pages import await_status, blocks, follow
from lab.manual.site import SERVERS, on, shows
from lab.stack import HAPROXY_CFG
from lab.year.active import FORMS, LIMIT, ActiveCluster, new_cluster
from lab.year.pair import WATCHES, Promise
from lab.year.steps import RESTART, UNNOTICED

pytestmark = [pytest.mark.prepare(call=functools.partial(ActiveCluster.prepare, DEBIAN_13)), pytest.mark.limit(1200),
              pytest.mark.parametrize("form", FORMS)]


def passed_requests(cluster):
    """Of twice the limit. They are far enough apart for each to be counted on all nodes."""
    def passes(number):
        time.sleep(0.3)
        return cluster.responds(f"http://{cluster.addresses[number % len(cluster.addresses)]}:8090/")

    return sum(map(passes, range(2 * LIMIT)))


def test_from_a_pair_to_three_and_back(form, pytestconfig):
    (watch,), ((grow,),) = blocks("Watch it"), blocks("Grow and shrink")
    (back, delete), ((counters,),) = blocks("Back to one active node"), blocks("What stays per node")
    remove, = blocks("Remove a node")
    with ActiveCluster.running(form, pytestconfig.option.logs) as cluster:
        first, second = cluster.nodes

        def scale_out(command):
            printed = on(first, command)
            cluster.addresses += [] if cluster.is_routed else command.split()[3:]
            cluster.check(command)
            return printed

        cluster.found(cluster.of_form(blocks("A new cluster")).partition(" --all-active")[0])
        # Then the protected connections of a routed address must change their node.
        on(first, "crm --wait resource move address lb2", "crm configure rsc_defaults resource-stickiness=100",
           "crm --wait resource clear address")
        cluster.await_ready()
        with cluster.clients("clients of the pair", UNNOTICED):
            cluster.await_protection(WATCHES)
            assert counters in scale_out(cluster.of_form(blocks("From a running pair")))
            on(first, f"sed -i '/^global/a {counters}' {HAPROXY_CFG}", "buoy apply")
            third = cluster.add_third()
            await_status(first, "lb3 .*: buoy scale out IP")
            scale_out(grow.replace("192.168.4.26", "10.9.8.3") if cluster.is_routed else grow)
            with cluster.clients("clients of three nodes", UNNOTICED):
                # The router's hash may give a node none of the long connections.
                node = r"lb\d serves [1-9]\d? % of the new clients; (a crash would end|it has no open connection).*"
                print(await_status(third, rf"(?s)\AOK: (?=.*a crash would end).*({node}){{3}}")[0])
                follow(first, watch)
                shows(first, "buoy check", "web: server maxconn 500")
                assert len(re.findall(r"(?m)^buoy_node_serves\S+ 1$", on(second, "buoy metrics"))) == 3
                follow(first, remove)
                third.save_journal()
                cluster.nodes.remove(third)
                cluster.check("the removal")
                assert "remove its bind lines" in on(first, *back)
                await_status(first, r"\AOK: clients are served by lb\d, and a failover would work")
                # Longer than the keepalives would need to end a connection.
                time.sleep(8)
        follow(first, [line.replace("192.168.4.25", "10.9.8.2") for line in delete] if cluster.is_routed else delete)
        del cluster.addresses[1:2]
        active, = cluster.owners()
        assert not json.loads(on(first, "buoy status --json"))["active_nodes"]
        with cluster.clients("power cut of the pair", Promise(RESTART, "protected")):
            active.cut_power()
            time.sleep(2)


def test_node_without_servers_withdraws(form, pytestconfig):
    with ActiveCluster.running(form, pytestconfig.option.logs) as cluster:
        new_cluster(cluster)
        cluster.check("the way in")
        first, second = cluster.nodes
        assert LIMIT <= passed_requests(cluster) <= LIMIT + 2
        with cluster.clients("new connections to the servers fail", Promise(RESTART)):
            first.rules("output", f"ip daddr {{ {', '.join(SERVERS)} }} tcp flags syn reject with tcp reset")
            cluster.await_owners(second)
        with cluster.clients("withdrawal and return", UNNOTICED):
            print(await_status(second, r"(?s)\AWARNING: clients are served by lb2, but a failover would not work.*"
                               "lb1 gets no new clients while it is impaired.*")[0])
            first.run("nft", "delete table inet test")
            cluster.check("the repair")


def test_node_that_returns_unfit_fails_no_request(form, pytestconfig):
    with ActiveCluster.running(form, pytestconfig.option.logs) as cluster:
        new_cluster(cluster)
        cluster.check("the way in")
        first, second = cluster.nodes
        good = second.file(HAPROXY_CFG).read_text()
        outdated = re.sub(r":\d+ check", ":9 check", good).replace("listen ", "listen old-")
        faults = {
            "no servers": lambda: second.rules("output", f"ip daddr {{ {', '.join(SERVERS)} }} tcp flags syn drop"),
            "closed ports": lambda: second.rules("input", "tcp dport { 6443, 8080 } drop"),
        }
        for name, fault in faults.items():
            on(second, "systemctl stop buoy")
            cluster.await_owners(first)
            fault()
            with cluster.clients(f"return with {name}", UNNOTICED):
                on(second, "systemctl start buoy")
                await_status(first, "lb2 gets no new clients while it is impaired")
                time.sleep(5)
                assert cluster.owners() == [first]
            second.run("nft", "delete table inet test")
        on(second, "systemctl stop buoy")
        cluster.await_owners(first)
        second.write(HAPROXY_CFG, outdated)
        with cluster.clients("return with an old file, which is only a draft", UNNOTICED):
            on(second, "systemctl start buoy")
            cluster.await_owners(first, second)
            time.sleep(5)
        on(first, "buoy apply --force")
        cluster.check("the repair")
        if cluster.is_routed:
            shows(first, "buoy check", "ICMP redirects must be off")
            second.rules("input", "udp dport 5416 drop")
            await_status(first, r"(?s)\AWARNING: clients are served.*open UDP port 5416")
            cluster.await_owners(first, second)
            second.run("nft", "delete table inet test")
            cluster.check("the open tunnel port")
