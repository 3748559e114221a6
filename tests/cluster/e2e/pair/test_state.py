"""What else follows the floating IP: files, stick tables, health, TLS sessions, history; and tools for two nodes."""
import socket
import ssl
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab.pair import HEAD, HERE, VIP, AllActive, get, tls_context, until
from lab.releases import from_each
from lab.stack import RELEASES, release
from lab.system import PROGRAM, certificate

SITE = HEAD + f"""frontend f
  bind :8080
  bind :8443 ssl crt-list /mnt/etc/sites.list
  stick-table type string size 100k expire 1h store http_req_cnt
  http-request track-sc0 path
  http-request deny if {{ path -f /mnt/etc/deny.list }}
  http-request return status 200 content-type text/plain lf-string %[sc_http_req_cnt(0)] if {{ path_beg /count }}
  default_backend b
backend b
  balance roundrobin
  server s1 {HERE}:7001 check inter 200
backend dead
  server s {HERE}:7999 check inter 1h
"""


def site():
    return {"haproxy.cfg": SITE, "deny.list": "/old\n", "sites.list": "/mnt/etc/site.pem\n",
            "site.pem": certificate("first")}


def is_served(pem):
    return ssl.DER_cert_to_PEM_cert(get(8443, tls=True)[2]) in pem


def status(node, name):
    return next(line.split(",")[17] for line in node.ask("show stat").splitlines() if line.startswith(name + ","))


def test_reload_on_the_passive_node_reaches_the_clients(start):
    """The certificate is named only by another file."""
    pair, renewed = start(site()), certificate("second")
    for name, text in (("site.pem", renewed), ("deny.list", "/new\n")):
        pair.passive.write(name, text)
    pair.passive.buoy("reload")
    assert is_served(renewed) and get(8080, "/new")[0] == 403 and get(8080, "/old")[0] == 200


def test_tables(start):
    pair = start(site())

    def count(expected, path="/count"):
        assert (got := get(8080, path)[1]) == str(expected), f"request {expected} counts as {got}"
        until("the passive node has it",
              lambda: f"http_req_cnt={expected}" in pair.passive.ask(f"show table f key {path}"))

    count(1)
    pair.move()
    count(2)
    pair.revive(pair.crash())
    until("the returned node has learned", lambda: "http_req_cnt=2" in pair.passive.ask("show table f"))
    count(3)
    pair.kill_balancer()
    until("the new balancer has learned", lambda: "http_req_cnt=3" in pair.active.ask("show table f"))
    count(4)
    pair.active.ask("clear table f key /count")
    until("it is cleared on both", lambda: "/count" not in pair.passive.ask("show table f"))
    count(1)


def test_tables_of_three_nodes(start):
    """Some of the moves go to a node that runs no balancer yet."""
    cluster = start(site(), count=3)
    for expected in range(1, 6):
        assert get(8080, "/count")[1] == str(expected)
        cluster.move()


def test_all_active(start):
    files = {**site(), "haproxy.cfg": SITE.replace("global\n", "global\n  setenv BUOY_COUNTERS cluster\n")}
    nodes = start(files, AllActive).nodes
    for node in nodes * 50:
        get(8080, "/count", node.address)
    until("the counts add up", lambda: all("http_req_cnt=100" in n.ask("show table f") for n in nodes))
    nodes[1].ask("disable server b/s1; set weight b/s1 7")
    nodes[0].buoy("reload")
    until("all forget the weight", lambda: not any(n.ask("get weight b/s1").startswith("7") for n in nodes))
    until("all keep it out", lambda: all(status(n, "b,s1") == "MAINT" for n in nodes))


def test_difference_is_shown(start):
    """The passive node's backend takes no added servers."""
    pair = start(site())
    before = pair.passive.balancer()
    pair.passive.write("haproxy.cfg", SITE.replace("roundrobin", "static-rr"))
    until("the passive balancer reads it", lambda: pair.passive.balancer() != before)
    pair.active.ask(f"add server b/new {HERE}:7002")
    until("the daemon knows", lambda: pair.passive.call("membership")["Sharing"]["Problems"])
    assert f"differs from {pair.active.name} at run time: server b/new" in pair.passive.buoy("crm", "status")
    assert f'node="{pair.passive.name}",kind="runtime"}} 1' in pair.passive.buoy("metrics")


@pytest.mark.parametrize("revision", from_each(RELEASES))
def test_mixed_versions(start, revision):
    """Each version is active once and passive once, and then the node is upgraded."""
    pair = start(site())
    node = pair.passive

    def install(program):
        pair.crash(node).write("/usr/bin/buoy", program.read_bytes(), 0o755)
        pair.revive(node)

    for n, step in enumerate([lambda: install(release(revision)), pair.move, lambda: install(PROGRAM)], 1):
        step()
        for batch in range(60):
            pair.active.ask(";".join(f"add acl #0 /{n}.{batch}.{i}" for i in range(200)))
        pair.passive.ask(f"set table f key k{n} data.http_req_cnt 77")
        until("both have all", lambda: all(
            (x.ask("show acl #0").count("\n"), x.ask("show table f").count("cnt=77")) == (12_000 * n, n)
            for x in pair.nodes))
        assert get(8080, "/count")[1] == str(n) and "run time" not in pair.active.buoy("crm", "status")
        until("the count has arrived", lambda: f"cnt={n}" in pair.passive.ask("show table f key /count"))


def test_health_and_sessions(start):
    pair, context = start(site()), tls_context()

    def connect(session=None):
        with context.wrap_socket(socket.create_connection((VIP, 8443), 3), session=session) as s:
            s.sendall(b"GET / HTTP/1.0\r\n\r\n")
            s.recv(1)
            return s.session, s.session_reused

    until("both see it down", lambda: all(status(n, "dead,s") == "DOWN" for n in pair.nodes))
    session, _ = connect()
    time.sleep(2)
    for fault in (pair.move, pair.kill_balancer, pair.crash):
        fault()
        assert status(pair.active, "dead,s") == "DOWN", fault
        assert connect(session)[1], f"no TLS session is resumed after {fault}"


def test_tools_for_two_nodes(start):
    """Each script goes to one node and then to the other, and gets the same responses from both."""
    pair, pem = start(site()), certificate("added")
    for script in (
            [f"add server b/new {HERE}:7002", "set server b/new state ready", "add acl /mnt/etc/deny.list /x"],
            ["set server b/new state maint", "del server b/new", "del acl /mnt/etc/deny.list /old"],
            ["new ssl cert added.pem", f"set ssl cert added.pem <<\n{pem}", "commit ssl cert added.pem",
             "add ssl crt-list /mnt/etc/sites.list added.pem"],
            ["new ssl ca-file ca.pem", f"set ssl ca-file ca.pem <<\n{pem}", "commit ssl ca-file ca.pem"]):
        # A commit prints a dot for each user of the certificate, and the second node has one already.
        first, second = ([node.ask(command).replace(".\n", "\n") for command in script]
                         for node in (pair.active, pair.passive))
        assert first == second, (first, second)
    views = ["show ssl crt-list /mnt/etc/sites.list", "show ssl cert added.pem", "show ssl ca-file ca.pem"]
    expected = [pair.active.ask(view) for view in views]
    assert expected[0].count("added.pem") == 1 and "CN=added" in expected[1] and "CN=added" in expected[2], expected
    pair.revive(pair.crash())
    for node in pair.nodes:
        assert [node.ask(view) for view in views] == expected
        assert node.ask("show acl /mnt/etc/deny.list").split()[1:] == ["/x"]


def test_same_command_at_once(start):
    """Both nodes run each command before they have the other's. A command that is repeated on one adds a line."""
    pair = start({"haproxy.cfg": HEAD + "frontend f\n  bind :8080\n  http-request deny if { path,map(/mnt/etc/m) x }\n",
                  "m": ""})
    with ThreadPoolExecutor(2) as pool:
        for i in range(200):
            list(pool.map(lambda node: node.ask(f"add map /mnt/etc/m k{i} v"), pair.nodes))
    for _ in range(2):
        pair.active.ask("add map /mnt/etc/m twice v")
    expected = [*(f"k{i}" for i in range(200)), "twice", "twice"]
    for _ in range(2):
        until("each line is there once",
              lambda: all(n.ask("show map /mnt/etc/m").split()[1::3] == expected for n in pair.nodes), 5)
        pair.revive(pair.crash())


def test_many_changes(start):
    """More bans come and go than the journal has entries."""
    pair = start(site())
    for batch in range(550):
        pair.active.ask(";".join(f"add acl #0 /{batch}.{i};del acl #0 /{batch}.{i}" for i in range(200)))
    pair.active.ask("add acl #0 /last")
    assert "Nodes Differ" not in pair.active.buoy("crm", "status")
    pair.revive(pair.crash())
    assert all(n.ask("show acl #0").split()[1::2] == ["/old", "/last"] for n in pair.nodes)


def test_state_file(start):
    """HAProxy's way to keep a server's state over a reload. Only the active node has the file."""
    files = site()
    files["haproxy.cfg"] = SITE.replace("defaults\n", "  server-state-file /run/state\ndefaults\n"
                                        "  load-server-state-from-file global\n")
    pair = start(files)
    pair.active.ask("set server b/s1 state maint")
    pair.active.file("/run/state").write_text(pair.active.ask("show servers state") + "\n")
    before = pair.passive.balancer()
    pair.active.buoy("reload")
    until("the passive balancer has it", lambda: pair.passive.balancer() != before
          and status(pair.passive, "b,s1") == "MAINT")


def test_master_worker(start):
    pair = start({**site(), "haproxy.cfg": SITE.replace("global\n", "global\n  master-worker\n")})
    pair.active.ask("set server b/s1 state maint")
    pair.revive(pair.crash())
    until("both have it", lambda: all(status(n, "b,s1") == "MAINT" for n in pair.nodes))


def test_unencrypted_ring(start):
    pair, pem = start(site(), encrypted=False), certificate("second")
    pair.active.ask(f"set ssl cert /mnt/etc/site.pem <<\n{pem}")
    pair.active.ask("commit ssl cert /mnt/etc/site.pem; set server b/s1 state maint")
    until("the rest is replicated", lambda: status(pair.passive, "b,s1") == "MAINT")
    assert "CN=first" in pair.passive.ask("show ssl cert /mnt/etc/site.pem")
    assert "keeps a committed certificate to itself" in pair.active.buoy("crm", "status")
    pair.active.write("deny.list", "/new\n")
    pair.active.buoy("apply")
    pair.active.write("site.pem", pem)
    assert "the ring is not encrypted" in pair.active.refusal("apply")
    assert pair.passive.read("site.pem") != pem
    # A node keeps its own key with the revisions.
    key = pem.split("PRIVATE KEY-----\n")[1].splitlines()[1].encode()
    assert not any(key in f.read_bytes() for f in (pair.passive.mnt / "state" / "files").rglob("*") if f.is_file())


def test_history(start):
    pair = start(site())
    pair.move()
    pair.revive(pair.crash())
    before = until("the outage is on both nodes", lambda: (h := pair.active.call("history")) == pair.passive.call(
        "history") and any(s.get("OutageMs") for r in h for s in r["Steps"]) and h)
    until("it is on disk", lambda: all(b"was lost" in (n.mnt / "state" / "journal").read_bytes() for n in pair.nodes))
    for step in ("cut_power", "power_on", "start_daemon"):
        for node in pair.nodes:
            getattr(node, step)()
    pair.settle()
    for node in pair.nodes:
        assert node.call("history")[:len(before)] == before
