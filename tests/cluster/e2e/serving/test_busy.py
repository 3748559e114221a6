"""A busy site: reloads under load, limits that are reached, and links that are full."""
import http.client
import json
import socket
import ssl
import time

import pytest

from lab.busy import traffic
from lab.busy.site import FLOATING, SERVER, URL, Site, tutorial_file
from lab.stack import COROSYNC_CONF, HAPROXY_CFG, statistics
from lab.system import require, until

RULE = "  http-request del-header Forwarded\n"


def apply(site, old, new):
    assert old in tutorial_file()
    site.nodes[0].write(HAPROXY_CFG, tutorial_file().replace(old, new))
    return site.nodes[0].shell("buoy apply --yes")


def await_problem(site, words, seconds=40):
    """Returns the whole status."""
    def status():
        text = site.nodes[1].attempt("buoy status")[1]
        return words in " ".join(text.split()) and " ".join(text.split())
    return require(seconds, status, f"the status says '{words}'", 1)


def status_of(connection):
    try:
        connection.request("GET", "/page")
        response = connection.getresponse()
        response.read()
        return response.status
    except OSError:
        return "closed"


def test_reloads_fail_no_busy_client():
    site = Site()
    clients = traffic.clients(site.client, "posting", 40, URL + "/")
    for command in "buoy reload", "crm resource reload haproxy", f"echo '# a' >>{HAPROXY_CFG}; buoy apply":
        time.sleep(1)
        site.nodes[0].shell(command)
    clients.stop()
    assert list(clients.result()) == ["served"]
    assert not site.servers.counts()


@pytest.mark.parametrize("has_moved", [False, True])
def test_no_request_meets_the_previous_rules(has_moved):
    """The client is busy until the apply begins, and sends its next request when that has returned."""
    site = Site()
    kept = http.client.HTTPSConnection(FLOATING, timeout=30, context=ssl._create_unverified_context())
    with site.client.entered():
        assert status_of(kept) == 200
        site.nodes[0].shell("buoy move lb2" if has_moved else "true")
        apply(site, RULE, "  http-request deny if { path /page }\n")
        assert status_of(kept) == "closed"


@pytest.mark.logs("signal 9")
def test_crash_in_the_wait_of_a_reload_is_repaired_first():
    site = Site()
    node = site.nodes[0]
    with site.client.entered():
        unread = ssl._create_unverified_context().wrap_socket(socket.create_connection((FLOATING, 443)))
    unread.sendall(b"GET /download HTTP/1.1\r\nhost: a\r\n\r\n" * 20)
    unread.recv(1)
    said = node.shell("""pid() { cat /run/haproxy.pid 2>/dev/null; }; first=$(pid); buoy reload >reloaded &
        until second=$(pid) && [ "$second" != "$first" ]; do sleep 0.02; done; kill -9 "$second"
        until third=$(pid) && [ "$third" != "$second" ]; do sleep 0.02; done; echo restarted; cat reloaded; wait""")
    assert said == "restarted\n"


def test_lack_of_ports_blames_no_server():
    site = Site()
    active = site.nodes[0]
    active.sysctl("ipv4/ip_local_port_range=40000 40019")
    held = []
    while len(held) < 20:
        connection = active.socket(SERVER)
        if connection.connect_ex((SERVER, traffic.KEEPING)) == 0:
            held.append(connection)
    traffic.clients(site.client, "new", 10, URL + "/")
    status = await_problem(site, "get no response")
    assert "lb1 has no free local port towards the servers of backend web" in status
    assert "Check the servers" not in status
    assert "no_free_ports" in [p["reason"] for p in json.loads(active.attempt("buoy status --json")[1])["problems"]]
    assert statistics(active)["web", "web1"]["status"] == "UP"
    assert "backend web: no free ports" in active.own_logs()


def test_maxconn_is_named_alone():
    site = Site()
    apply(site, RULE, "  maxconn 5\n")
    held = []
    for _ in range(30):
        held.append(connection := site.client.socket(FLOATING))
        connection.connect((FLOATING, 443))
        time.sleep(0.3)
    status = await_problem(site, "the balancer has reached maxconn 5 of frontend https")
    assert "firewall" not in status.partition("has reached maxconn")[2].partition("buoy apply")[0]
    assert "buoy node standby" not in status


def test_access_log_on_standard_output_is_whole_and_no_warning():
    site = Site()
    # A priority that quiets the cluster drops no access log. The daemon reads it at its start.
    site.nodes[0].shell(f"sed -i '/^logging/a logfile_priority: notice' {COROSYNC_CONF}; grep notice {COROSYNC_CONF}")
    site.nodes[0].shut_down()
    site.nodes[0].power_on()
    require(90, lambda: site.nodes[0].attempt("buoy status")[0] == 0, "lb1 is back")
    site.nodes[0].shell("buoy move lb1")
    apply(site, "log /dev/log local0", "log stdout format raw local0")
    clients = traffic.clients(site.client, "kept", 500, URL + "/counted")
    time.sleep(3)
    clients.stop()
    served = clients.result()["served"]

    def lines():
        return [line for line in site.nodes[0].own_logs().splitlines() if "/counted" in line]

    require(30, lambda: len(lines()) == served, "each request is logged")
    assert all(" [901] info: haproxy balancer: 192.168.4.1:" in line for line in lines())


def test_full_link_moves_nothing():
    site = Site()
    moves = site.moves()
    site.limit_links(50)
    traffic.clients(site.client, "downloading", 1000, URL + "/download")
    assert not until(50, lambda: site.moves() > moves or "is impaired" in site.nodes[0].own_logs(), 2)


def test_loss_that_follows_the_floating_ip_moves_it_once():
    site = Site()
    moves = site.moves()

    def lossy(node):
        # Only the node's own checks are lost, so that no takeover has another cause.
        return site.switch.dropping(f"iifname client oifname {node} ether type arp numgen random mod 100 lt 45")

    with lossy("lb1"):
        require(90, lambda: site.moves() > moves, "a bad cable moves the floating IP", 1)
    with lossy("lb2"):
        await_problem(site, "the link may be full", 120)
        assert not until(60, lambda: site.moves() > moves + 1, 2)
