"""Variants of the ways into Buoy, without the year after them."""
import functools

import pytest

from lab.container import DEBIAN_13
from lab.manual import images
from lab.manual.site import INSTALL, SERVERS, Site, on, wait
from lab.year import ways
from lab.year.pair import Pair

on_a_pair = pytest.mark.prepare(call=functools.partial(Pair.prepare, DEBIAN_13))


def booted(way):
    pair = Pair(ways.WAYS[way])
    pair.add(2)
    pair.serve()
    return pair


@on_a_pair
def test_way_in_from_keepalived_that_tracks_the_unit():
    pair = booted("keepalived-haproxy")
    conf = ways.KEEPALIVED.replace("killall -0", "systemctl is-active").replace("weight 2", "")
    ways.keepalived_with_haproxy(pair, conf)
    assert not pair.findings


@on_a_pair
def test_way_in_from_pacemaker_with_ping():
    pair = booted("crmsh")
    # The image has no ping, and only the attribute's delay matters here.
    on(pair.nodes, "ln -sf true /usr/bin/ping")
    ways.pacemaker_by_crmsh(pair, f"""
        primitive ping ocf:pacemaker:ping params host_list={SERVERS[0]} dampen=5s op monitor interval=10
        clone pings ping
        location connected service rule -inf: pingd lt 1 or not_defined pingd""")
    assert not pair.findings


@pytest.mark.prepare(call=images.with_bird3)
def test_way_in_with_a_fresh_bird3():
    site = Site(images.with_bird3(), 1)
    site.suite, site.has_router = DEBIAN_13, True
    site.start_router(1)
    node, = site.add(1)
    printed = on(node, "apt install bird3", INSTALL,
                 "buoy init --address 10.9.9.9 --bgp 192.168.4.1 --as 65001 --peer-as 65000 --no-invite")
    assert "ICMP redirects" in printed and "route dampening" in printed
    wait(node, "birdc show route export router1 | grep 10.9.9.9")
    wait(node, "buoy status | grep ': clients are served'")
