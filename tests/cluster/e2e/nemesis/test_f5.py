"""The first user's own test: the statistics page is open, the active node goes down, and F5 is pressed."""
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab import container, turns
from lab.booted.configurations import EXAMPLE, FLOATING_IP
from lab.booted.site import Site
from lab.booted.verdict import NO_SERVICE, failure
from lab.browser import PATIENCE, Chromium
from lab.system import now

pytestmark = pytest.mark.prepare(call=container.debian)
# A kept connection is reset only when its node cannot be merely paused.
ALLOWED, ALLOWED_WITH_RESET = 0.7, 1.7
PORT, ON_THE_PAGE = 32700, "kube-mast01"


def at_rest(site):
    for node in site.nodes:
        node.power_on()
    site.start_client()
    site.client.end()
    return site.active


@pytest.mark.parametrize("event", ["poweroff", "reboot", "powercut"])
def test_f5(event, pytestconfig):
    def press():
        if event == "powercut":
            # It is over in an instant, so F5 must not come first. That case is the next test.
            node.ip("link set group default down")
        with ThreadPoolExecutor() as pool:
            fault = pool.submit(site.inflict, event, node, None)
            time.sleep(delay)
            return chromium.load("Page.reload"), fault.result()

    with (site := Site(EXAMPLE)).journals():
        site.start()
        chromium = Chromium(site.network.client)
        for delay in 0, 0.5, 2, 10:
            node = at_rest(site)
            assert ON_THE_PAGE in chromium.load("Page.navigate", url=f"http://admin:admin@{FLOATING_IP}:{PORT}/")[1]
            assert ON_THE_PAGE in chromium.load("Page.reload")[1], "F5 fails while nothing has happened"
            ((seconds, page), _), stalls = turns.calm(press)
            print(saw := f"F5 {delay} s after {event}: a page after {seconds:.2f} s")
            assert ON_THE_PAGE in page
            allowed = max(ALLOWED, ALLOWED_WITH_RESET - delay) if event == "powercut" else ALLOWED
            if seconds > (NO_SERVICE if pytestconfig.option.gate else allowed):
                raise failure({"outage": saw}, max((end - start for start, end in stalls), default=0))


def test_request_during_a_powercut():
    """F5 just before the power goes: the request is acknowledged, and the response never comes."""
    with (site := Site(EXAMPLE)).journals(), site.network.client.socket(FLOATING_IP) as client:
        site.start()
        node = at_rest(site)
        client.settimeout(PATIENCE)
        client.connect((FLOATING_IP, PORT))
        client.sendall(b"GET / HTTP/1.1")
        with ThreadPoolExecutor() as pool:
            began, fault = now(), pool.submit(node.cut_power)
            with pytest.raises(ConnectionResetError):
                client.recv(1)
            assert now() - began <= ALLOWED_WITH_RESET
        fault.result()
