"""Variants of the manual's procedures."""
import re
import time

import pytest

from lab.manual.pages import await_status
from lab.manual.site import FLOATING, IDLE, INSTALL, on, wait
from lab.system import require

AS_IN_THE_MANUAL, SECOND = True, "192.168.4.25"


@pytest.mark.parametrize("name, number", [("lb2", 3), ("lb3", 2)])
def test_half_known(site, name, number):
    site.with_init()
    first, dead = site.nodes
    await_status(first)
    new = site.replace(dead, number)
    on(new, f"hostname {name}", INSTALL)
    on(first, ": >invitation; buoy invite >invitation 2>&1 &")
    invitation = first.file("/root/invitation")
    join, = require(30, lambda: re.findall("(buoy join .*)\n", invitation.read_text()), "a code")
    status, output = new.attempt(join)
    assert status and "crm cluster remove -F lb2" in output


def test_address_changes_and_moves(site):
    """The previous owner must stand by for the new address, and never take the former one."""
    site.with_init()
    first, second = site.nodes
    await_status(first)
    changed = on(first, "crm configure show").replace(FLOATING, SECOND)
    first.write("/root/new.crm", f"{changed}\nlocation prefer address 100: lb2\n")
    on(first, "crm configure load update new.crm", IDLE)
    time.sleep(8)
    await_status(first, rf"(?s)\AOK.*{SECOND} on lb2")
    on(first, "ip monitor address >added &")
    second.cut_power()
    wait(first, f"grep {SECOND} added")
    assert FLOATING not in on(first, "cat added")
