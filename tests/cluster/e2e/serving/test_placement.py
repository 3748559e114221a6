"""The status, `explain`, `move` and `node` say what the daemons then do."""
from lab.daily import Site
from lab.stack import COROSYNC_CONF, corosync_conf
from lab.system import require


def await_status(node, text):
    require(30, lambda: text in node.attempt("buoy status")[1], f"the status has '{text}'", 0.3)


def test_tools_pass_over_an_impaired_node():
    site = Site(count=3)
    first, second, third = site.nodes
    first.shell("crm -w configure", text="location one address 20: lb1\nlocation two address 10: lb2\n"
                                         "location only-votes haproxy -inf: lb3\n")
    await_status(first, "lb2 is ready")
    second.ip("route del default")
    await_status(first, "a failover would not work")
    status, output = first.attempt("buoy node standby lb1")
    assert (status, "lb2 cannot serve" in output) == (1, True)

    first.shell("crm -w configure delete only-votes")
    await_status(first, "lb3 is ready")
    first.shell("crm -w configure", text="delete one\n")
    explained = first.shell("buoy explain address")
    assert "stays there" in explained and "lb2 cannot serve" in explained and "buoy move lb3" in explained
    first.shell("crm -w configure rsc_defaults resource-stickiness=1; buoy move lb3; buoy move lb1")
    await_status(third, "planned move by buoy move")
    first.cut_power()
    await_status(third, "clients are served by lb3")
    site.await_page("former")


def test_last_event_names_the_impairment():
    first, second = Site().nodes
    first.ip("route del default")
    await_status(second, "ago: lb1 cannot serve address (there is no default route")


def test_unfinished_join_is_named_and_taken_back():
    site = Site()
    first, second = site.nodes
    for node in site.nodes:
        node.write(COROSYNC_CONF, corosync_conf({f"lb{n}": f"10.7.0.1{n}" for n in (1, 2, 3)}))
    first.shell("corosync-cfgtool -R")
    await_status(first, "no quorum, because the vote of lb3 is missing")
    await_status(first, "To take its vote back: buoy node remove lb3")
    assert "if lb2 shuts down now, the others have no quorum" in first.shell("buoy node standby lb2 2>&1")
    first.shell("buoy node online lb2")

    assert "claim the floating IP" in first.shell("buoy node remove lb3 2>&1")
    site.await_ok()
    assert "WARNING: if" not in first.shell("buoy node standby lb2 2>&1")
    first.shell("buoy node online lb2")
    first.cut_power()
    await_status(second, "clients are served by lb2")
    site.await_page("former")
