"""A clock that is wrong for seconds, judged by what clients get and by the ends that stay."""
import http.client
import json
import struct
import time
from datetime import datetime

import pytest

from lab.daily import ADDRESS, Site
from lab.system import HERE, require, sh

BANNED, OTHER, PAUSED, HOUR = "10.8.5.7", "10.8.7.1", "old.shop.test", 3600


class ClockSite(Site):
    def __init__(self):
        super().__init__()
        self.client.ip("route add local 10.8.0.0/16 dev lo")

    def _machine(self, number, stack):
        node = super()._machine(number, stack)
        sh(f"gcc -shared -fPIC -o {node.root}/usr/lib/clock.so '{HERE}/booted/clock.c'")
        node.write("/etc/clock-step", bytes(8))
        node.write("/etc/default/buoy", "LD_PRELOAD=/usr/lib/clock.so\n")
        return node

    def status_for(self, source, host="shop.test"):
        client = http.client.HTTPConnection(host)
        try:
            with self.client.socket(ADDRESS) as client.sock:
                client.sock.settimeout(3)
                client.sock.bind((source, 0))
                client.sock.connect((ADDRESS, 80))
                client.request("GET", "/")
                return client.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0

    def require_holds(self):
        assert (self.status_for(BANNED), self.status_for(OTHER, PAUSED), self.status_for(OTHER)) == (0, 503, 200)


def set_clock(node, seconds):
    with node.file("/etc/clock-step").open("r+b") as step:
        step.write(struct.pack("q", seconds))


def hold(node):
    """Returns the right end."""
    node.shell(f"buoy block {BANNED} --for 1h --force && buoy site pause {PAUSED} --for 1h --force")
    return time.time() + HOUR


def require_end(node, end):
    status = json.loads(node.attempt("buoy status --json")[1])
    ends = [each["until"] for each in (*status["paused_sites"], *status["latest_blocks"])]
    assert [datetime.fromisoformat(each).timestamp() for each in ends] == pytest.approx([end, end], abs=20)


@pytest.mark.parametrize("error", [2 * HOUR, -2 * HOUR])
def test_holds_that_are_typed_on_a_wrong_clock_last_as_long_as_asked(error):
    site = ClockSite()
    first, second = site.nodes
    set_clock(first, error)
    said = f"The clock of lb1 is 2 h {'ahead of' if error > 0 else 'behind'} that of lb2"
    for node in site.nodes:
        require(20, lambda node=node: said in node.attempt("buoy status")[1], f"{node.name} names the clock")
    end = hold(first)
    site.require_holds()
    set_clock(first, 0)
    site.await_ok()
    first.shell("buoy move lb2")
    site.require_holds()
    require_end(second, end)


def test_holds_outlast_a_boot_with_a_clock_that_is_ahead():
    site = ClockSite()
    first, second = site.nodes
    end = hold(second)
    second.cut_power()
    set_clock(second, 2 * HOUR)
    second.power_on()
    require(60, lambda: "The clock of lb2 is 2 h ahead" in second.attempt("buoy status")[1], "lb2 is back")

    # Each command drops the records that have ended.
    second.write("/root/list", "".join(f"192.0.2.{n}\n" for n in range(256)))
    second.shell("buoy block --file /root/list --for 1h --force && buoy unblock --file /root/list")
    second.shell("buoy site pause other.shop.test --force && buoy site resume other.shop.test")
    set_clock(second, 0)
    site.await_ok()
    first.shell("buoy move lb2")
    site.require_holds()
    require_end(first, end)


@pytest.mark.parametrize("error", [2 * HOUR, -2 * HOUR])
def test_holds_and_a_mute_keep_their_length_when_all_clocks_are_corrected(error):
    site = ClockSite()
    first, second = site.nodes
    for node in site.nodes:
        set_clock(node, error)
    site.await_ok()
    time.sleep(3)
    first.shell("buoy alert add --command /bin/true && buoy alert mute 1h")
    end = hold(first)
    for node in site.nodes:
        set_clock(node, 0)
    time.sleep(3)
    site.await_ok()
    site.require_holds()
    require_end(second, end)
    muted = json.loads(second.shell("TZ=UTC buoy status --json"))["alerts"].removeprefix("muted until ").split(";")[0]
    assert datetime.fromisoformat(muted + "+00:00").timestamp() == pytest.approx(end, abs=20)
