"""A changed haproxy.cfg in a running cluster."""
import pytest

from lab.failover.example import Example
from lab.stack import HAPROXY_CFG

PID, RELOAD = "cat /run/haproxy.pid", "crm resource reload haproxy-resource"


@pytest.mark.parametrize("command", [RELOAD, "buoy reload", f"kill -USR2 $({PID})"], ids=["crm", "buoy", "signal"])
def test_reload(command):
    c = Example().run()
    active, _ = c.roles()
    before = active.shell(PID)
    c.edit(HAPROXY_CFG, r"\Z", "listen added\n bind *:32701\n mode http\n http-request return status 200\n")
    active.shell(command)
    c.shows(active, "ss -Hltn", ":32701 ")
    c.wait(lambda: active.shell(PID) != before, "the PID file names the new balancer")
    c.nothing_lost("reload")
    assert active.shell(f"cat /proc/$({PID})/comm") == "haproxy\n"
    # The previous balancer's connections drain too.
    c.standby()
    c.nothing_lost("standby")


def test_reload_of_a_wrong_file():
    c = Example().run()
    active, passive = c.roles()
    before = active.shell(PID)
    c.edit(HAPROXY_CFG, r"\Z", "nonsense\n")
    assert f"{active.name}: haproxy-resource keeps its previous configuration" in passive.shell(f"! {RELOAD}")
    active.shell("! buoy reload")
    c.wait(lambda: all(f"{node.name} cannot run haproxy-resource: " in active.shell("crm status") for node in c.nodes),
           "the status names both nodes")
    assert active.shell(PID) == before
    c.nothing_lost("wrong file")
    c.edit(HAPROXY_CFG, "nonsense\n", "")
    c.wait(lambda: "cannot run" not in active.shell("crm status"), "the notices go")
