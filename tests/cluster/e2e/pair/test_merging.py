"""Each node is configured while the other is down."""
import re
import time

from lab.pair import HEAD, until


def test_conflicts(start):
    pair = start({"haproxy.cfg": HEAD + "frontend f\n  bind :8080\n"})
    first, second = pair.nodes
    first.buoy("crm", "configure", "property", "no-quorum-policy=ignore")
    first.buoy("crm", "node", "online", "n2")
    second.stop_daemon()
    assert "not yet stored on n2" in first.shell("crm configure primitive more IPaddr2 params ip=10.8.0.51 2>&1")
    first.buoy("crm", "node", "standby", "n2")
    first.cut_power()
    time.sleep(1)  # Changes are dated to the second, and the next one must be later.
    second.start_daemon()
    until("n2 is alone", lambda: pair.members(second) == 1)
    second.buoy("crm", "node", "online", "n2")
    first.power_on()
    first.start_daemon()
    found = until("the status shows the conflict", lambda: re.search(
        r"(\w+): node n2 \(standby\): the change by root on n1", first.buoy("crm", "status", check=False)))
    assert re.search("(?s)standby=off.*primitive more", second.buoy("crm", "configure", "show"))
    losing = second.shell(f"crm cluster conflicts show {found[1]}")
    assert 'value="on"' in losing and losing in first.shell("crm cluster conflicts")
    second.shell(f"crm cluster conflicts dismiss {found[1]}")
    assert "Conflicts" not in first.buoy("crm", "status")
    first.shell("crm cluster conflicts dismiss all")
