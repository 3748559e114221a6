"""`buoy server`, and what the everyday commands refuse."""
import json
import socket

import pytest

from lab.daily import ADDRESS, CLIENT, PAGE, Site
from lab.stack import HAPROXY_CFG, runtime, statistics
from lab.system import require

SERVERS = f"""listen web
  bind :81
  server a {CLIENT}:8081
  server b {CLIENT}:8082
  server spare {CLIENT}:8081 disabled
listen admin
  bind :82
  server same {CLIENT}:8081
"""


def states(node):
    rows = statistics(node)
    return [rows[line]["status"] for line in (("web", "a"), ("admin", "same"), ("web", "spare"))]


def await_states(site, *expected):
    site.await_ok()
    require(10, lambda: all(states(node) == [*expected, "MAINT"] for node in site.nodes), f"all have {expected}")


def test_server_stays_out():
    site = Site(more=SERVERS)
    first, second = site.nodes
    assert "WARNING: admin/same is the same server" in second.shell("buoy server drain web/a --wait")
    second.shell("buoy server maint web/a --only")
    await_states(site, "MAINT", "no check")
    second.shell("buoy server drain web/a --force")
    for change in f"sed -i 's/server b .*/& weight 2/' {HAPROXY_CFG}; buoy apply", "buoy reload", "buoy move lb2":
        assert "forgets" not in first.shell(change)
        assert states(first)[0] == "DRAIN"
        await_states(site, "DRAIN", "DRAIN")
    assert "web/a (drain)" in first.shell("buoy status")

    runtime(second, "set server web/a state ready")
    first.shell("systemctl restart buoy")
    await_states(site, "no check", "DRAIN")
    second.shell("buoy server drain web/a --force")
    for node in site.nodes:
        node.cut_power()
    for node in site.nodes:
        node.power_on()
    await_states(site, "DRAIN", "DRAIN")

    second.shut_down()
    first.shell("buoy server ready web/a && buoy reload")
    second.power_on()
    await_states(site, "no check", "no check")
    first.shell(f"buoy server maint b && sed -i '/server b/d' {HAPROXY_CFG} && buoy apply --yes")
    require(5, lambda: "Taken out" not in second.shell("buoy status --wait"), "the state has gone with the line")


def test_state_from_the_socket_lasts_until_the_line_changes():
    site = Site(more=SERVERS)
    first, second = site.nodes
    runtime(second, "set server web/a state drain")
    assert "forgets" not in first.shell(f"echo '# a comment' >>{HAPROXY_CFG}; buoy apply")
    await_states(site, "DRAIN", "no check")
    first.shell(f"sed -i 's/server a .*/& weight 2/' {HAPROXY_CFG}; buoy apply")
    await_states(site, "no check", "no check")


@pytest.mark.parametrize("reload", [f"echo 'backend b{{}}' >> {HAPROXY_CFG}; buoy apply", "buoy reload"],
                         ids=["apply", "reload"])
def test_ready_on_the_socket_ends_a_drain_for_good(reload):
    site = Site(more=SERVERS)
    first, second = site.nodes
    # The daemon also looks once a second, which can hide the fault in one round.
    for round_number, node in enumerate([second, first] * 3):
        first.shell("buoy server drain web/a --only")
        runtime(first, "set server web/a state ready")
        node.shell(reload.format(round_number))
        await_states(site, "no check", "no check")
        assert "Taken out" not in first.shell("buoy status")


def test_drill_after_a_move_checks_the_way_to_this_node():
    first, _ = Site().nodes
    for _ in range(3):
        assert "cannot probe" not in first.shell("buoy move lb2 && buoy drill --yes && buoy move lb1")


def test_drain_that_cannot_end_says_what_to_do():
    site = Site(more=f"listen kept\n  bind :81\n  mode tcp\n  timeout tunnel 1h\n  server k {CLIENT}:8001\n")
    with site.client.entered(), socket.create_server(("", 8001)) as server, socket.create_connection((ADDRESS, 81)):
        with server.accept()[0]:
            status, said = site.nodes[0].attempt("buoy server drain k --force --wait --timeout 1")
    assert status == 2 and "stop the server now" in said, said


def test_tracking_line_follows_its_server_back():
    site = Site(more="backend leader\n  server l 127.0.0.1:80 check\n  server m 127.0.0.2:80\n"
                "listen follower\n  bind :81\n  server t 127.0.0.3:80 track leader/l\n")
    first, _ = site.nodes

    def await_follower(state):
        require(20, lambda: all(statistics(node)["follower", "t"]["status"].startswith(state) for node in site.nodes),
                f"the tracking line is {state}")

    for state in "drain", "maint":
        first.shell(f"buoy server {state} leader/l --wait && buoy reload")
        await_follower(state.upper())
        runtime(first, "set server leader/l state ready")
        await_follower("UP")
    assert "Taken out" not in first.shell("buoy status --wait")


def test_apply_that_repairs_no_backend_does_not_end_with_ok():
    site = Site()
    first, _ = site.nodes
    first.write(HAPROXY_CFG, PAGE + f"listen web\n  bind :81\n  server a {CLIENT}:8080 check\n")
    first.shell("buoy apply")
    for port in range(8081, 8087):
        require(20, lambda: "Backend web has no server" in first.attempt("buoy status")[1], "the backend is named")
        said = first.shell(f"sed -i s/:{port - 1}/:{port}/ {HAPROXY_CFG}; buoy apply")
        assert "Backend web has no server" in said.splitlines()[-1], said
    assert first.shell(f"sed -i s/{CLIENT}:8086/127.0.0.1:80/ {HAPROXY_CFG}; buoy apply").splitlines()[-1][:2] == "OK"


def test_server_leaves_other_lines_alone():
    site = Site(more=SERVERS + "".join(f"backend {name}\n  server s {CLIENT}\n" for name in ("mail", "db"))
                + "backend leader\n  server l 127.0.0.1:80 check\n  server m 127.0.0.2:80\n"
                + "backend follower\n  server t 127.0.0.3:80 track leader/l\n"
                + "backend slots\n  server-template s 2 app.test:80 init-addr none\n")
    first, _ = site.nodes
    first.shell("buoy server drain web/a --force && buoy server ready web/a --only && buoy server ready web/a")
    await_states(site, "no check", "no check")
    assert "follower/t tracks leader/l" in first.shell("buoy server drain leader/l && buoy server ready leader/l")
    first.shell("buoy server maint admin/same --only --force && buoy server drain web/a")
    assert "admin/same is still taken out" in first.shell("buoy server ready web/a")
    await_states(site, "no check", "MAINT")
    said = first.shell("buoy server drain mail/s --force")
    assert said.splitlines()[-1] == "WARNING: no server is left for new clients of mail"
    assert statistics(first)["db", "s"]["status"] == "no check"
    assert "DNS decides" in first.shell("buoy server maint slots/s1 --force")
    assert set(json.loads(first.attempt("buoy status --json")[1])["held_servers"]) == {"admin/same", "mail/s"}


def test_refusals_come_first():
    site = Site(more=SERVERS)
    first, second = site.nodes
    before = first.shell("buoy address add 10.7.0.25 >/dev/null; cibadmin -Q | grep -o ' epoch=[^ ]*'")
    user = "cd /; setpriv --reuid nobody --clear-groups --regid"
    for command in "address add 10.7.0.1", "address remove 10.7.0.25", "node remove lb1", "server drain b", "drill -y":
        assert "run this as root" in second.shell(f"{user} haclient buoy {command}; [ $? != 0 ]")
    assert second.attempt(f"{user} nogroup buoy status --wait", 20)[0] == 3
    assert "network address" in first.shell("! buoy address add 10.7.0.0")
    assert "more than the /24" in first.shell("! buoy address add 10.7.0.26/2")
    assert "did you mean" in first.shell("! buoy server dran a")
    assert first.shell("cibadmin -Q | grep -o ' epoch=[^ ]*'") == before
