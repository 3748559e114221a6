"""`buoy site pause` and `buoy block`, judged by what clients get."""
import contextlib
import http.client
import ipaddress
import json
import random
import socket
import statistics
import threading
import time
from pathlib import Path

from lab import stack
from lab.crowd import CONFIG, HOST, Shop
from lab.daily import ADDRESS, CLIENT, Site
from lab.stack import HAPROXY_CFG
from lab.system import PROGRAM, WORK, require

OLD, BANNED, CDN, OTHER = "old.shop.test", "10.8.5.7", "10.8.6.1", "10.8.7.1"
SECONDS = 150
WITHOUT_RULES = "frontend plain\n  bind :82\n  default_backend web\n"
PROTOCOLS = f"""frontend cdn
  bind :81
  http-request set-src req.hdr_ip(x-forwarded-for) if {{ src {CDN} }}
  http-request return status 200
listen echo
  mode tcp
  bind :7000
  bind :7001 accept-proxy
  timeout client 5m
  timeout server 5m
  server echo {CLIENT}:7000
udp-lb datagrams
  dgram-bind :7000
  server echo {CLIENT}:7000
"""


def connect(site, source, port=80, kind=socket.SOCK_STREAM):
    connection = site.client.socket(ADDRESS, kind)
    connection.settimeout(3)
    connection.bind((source, 0))
    connection.connect((ADDRESS, port))
    return connection


def exchange(connection, host=HOST, path="/", **headers):
    """Status, headers and body. The status is 0 without a response."""
    client = http.client.HTTPConnection(host)
    client.sock = connection
    try:
        client.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        response = client.getresponse()
        return response.status, response.headers, response.read()
    except (OSError, http.client.HTTPException):
        return 0, {}, b""


def get(site, source=OTHER, host=HOST, path="/", port=80):
    try:
        with connect(site, source, port) as connection:
            return exchange(connection, host, path)
    except OSError:
        return 0, {}, b""


def echoes(connection, first=b""):
    try:
        connection.send(first + b"ping")
        return connection.recv(9) == b"ping"
    except OSError:
        return False


def is_closed(connection):
    try:
        return connection.recv(9) == b""
    except ConnectionResetError:
        return True
    except TimeoutError:
        return False


def serve_echo(site):
    def repeat(connection):
        with contextlib.suppress(OSError), connection:
            while data := connection.recv(99):
                connection.sendall(data)

    def accept():
        while True:
            threading.Thread(target=repeat, args=(listener.accept()[0],), daemon=True).start()

    def reflect():
        while True:
            datagrams.sendto(*datagrams.recvfrom(99))

    listener, datagrams = site.client.socket(CLIENT), site.client.socket(CLIENT, socket.SOCK_DGRAM)
    listener.bind((CLIENT, 7000))
    datagrams.bind((CLIENT, 7000))
    listener.listen()
    for work in accept, reflect:
        threading.Thread(target=work, daemon=True).start()


class Knocker(threading.Thread):
    """Asks 20 times a second, and notes when each request began and ended, and its status."""

    def __init__(self, site, source, host):
        super().__init__(daemon=True)
        self.ask, self.results = lambda: get(site, source, host)[0], []
        self.start()

    def run(self):
        while True:
            began, status = time.time(), self.ask()
            self.results.append((began, time.time(), status))
            time.sleep(0.05)

    def statuses(self, since, until=float("inf")):
        return {status for began, ended, status in self.results if since <= began and ended < until}


def test_holds_outlast_a_commit_a_failover_and_a_restart_and_end_by_their_time():
    shop = Shop()
    first, second = shop.nodes
    shop.start_clients()
    shop.await_shoppers(60)
    paused, blocked = Knocker(shop, OTHER, OLD), Knocker(shop, BANNED, HOST)
    second.write("/root/page.html", "<p>Back at six")
    second.shell(f"buoy site pause {OLD} --page /root/page.html --for {SECONDS}s --force")
    second.file("/root/page.html").unlink()
    first.shell(f"buoy block 10.8.5.0/24 --for {SECONDS}s")
    began = time.time()

    def require_holds():
        status, headers, body = get(shop, host=OLD)
        assert (status, body) == (503, b"<p>Back at six") and 0 < int(headers["retry-after"]) <= SECONDS
        assert (get(shop, BANNED)[0], get(shop)[0]) == (0, 200)

    require_holds()
    shop.restore(CONFIG.replace("timeout queue 10s", "timeout queue 11s"))
    require_holds()
    assert all(0 < status < 400 for status in shop.shoppers_since(0))
    assert paused.statuses(began) == {503}

    first.cut_power()
    shop.await_shoppers(20)
    require_holds()
    second.cut_power()
    for node in shop.nodes:
        node.power_on()
    shop.await_ok()
    require_holds()
    for node in shop.nodes:
        said = node.shell("buoy status")
        assert f"Paused       {OLD}, until " in said and "Blocked      10.8.5.0/24, until " in said

    ends = [json.loads(first.shell("buoy status --json"))["paused_sites"][0]["until"],
            json.loads(first.shell("buoy block --list --json"))[0]["until"]]
    pause_end, block_end = (int(first.shell(f"date +%s -d {end}")) for end in ends)
    assert began + SECONDS - 30 < pause_end <= block_end <= began + SECONDS
    time.sleep(max(0, block_end + 4 - time.time()))
    assert paused.statuses(began, pause_end) <= {0, 503} and paused.statuses(pause_end) == {200}
    assert blocked.statuses(began, block_end) == {0} and blocked.statuses(block_end + 2) == {200}
    assert "Paused" not in (said := second.shell("buoy status")) and "Blocked" not in said


def test_pause_raises_no_alarm_and_judges_no_commit():
    shop = Shop(config=CONFIG + WITHOUT_RULES)
    first, second = shop.nodes
    shop.start_clients()
    shop.await_shoppers(100)
    first.write("/root/page.html", "x" * 200_000)
    assert "until buoy site resume" in first.shell(f"buoy site pause {HOST.upper()} --page /root/page.html")
    for port in 80, 82:
        with connect(shop, OTHER, port) as kept:
            assert [exchange(kept, host)[0] for host in (f"{HOST}.:80", OLD, HOST)] == [503, 200, 503]
    assert shop.client.run("curl", "-s", "--http2-prior-knowledge", "--noproxy", "*", "-H", f"host: {HOST}", "-d", "a",
                           ADDRESS) == "x" * 200_000
    assert get(shop, path="/.well-known/acme-challenge/a-Z_0")[0] == 404
    assert get(shop, path="/.well-known/acme-challenge/../../page")[0] == 503

    first.write(HAPROXY_CFG, (CONFIG + WITHOUT_RULES).replace("timeout queue 10s", "timeout queue 11s"))
    assert f"{HOST}/ passes" not in first.shell("buoy apply --yes")
    shop.client.rules("input", "tcp dport 8081-8085 reject with tcp reset")
    until = time.time() + 35
    while time.time() < until:
        for node in shop.nodes:
            said = node.shell("buoy status")
            assert said.startswith("OK: clients are served by lb1, and a failover would work"), said
        time.sleep(2)
    print(said, told := second.shell("buoy traffic"), sep="\n")
    site = json.loads(second.shell(f"buoy traffic --json --site {HOST}"))["all"]
    assert (site["failed"], site["availability"], site["incidents"]) == (0, 1, []) and site["planned"] > 500
    assert "got the page of a planned pause" in told

    # The alarm is back with the clients.
    said = first.shell(f"buoy site resume {HOST} 2>&1")
    assert "no server of web takes clients" in said and "OK" not in said
    require(20, lambda: first.attempt("buoy status")[1].startswith("CRITICAL"), "an alarm", 1)
    shop.client.run("nft", "flush", "ruleset")
    shop.await_shoppers(40)
    shop.await_ok()
    assert "is not paused" in first.shell(f"buoy site resume {HOST}")


def test_block_that_a_disk_cannot_keep_says_so_and_is_stored_later():
    first, second = Site().nodes
    journal = "/var/lib/buoy/journal"
    second.shell(f"mv {journal} {journal}.before; mkdir {journal}")
    status, said = first.attempt("buoy block 203.0.113.7 --for 1h 2>&1")
    assert status == 2 and f"lb2 cannot write {journal}" in said
    second.shell(f"rmdir {journal}")
    require(20, lambda: second.attempt(f"grep -q block {journal}")[0] == 0, "the block is stored")


def test_pause_names_what_it_would_miss():
    site = Site()
    node = site.nodes[1]
    assert "WARNING: no route, certificate, probe or recent request has" in node.shell(f"buoy site pause {OLD}")
    node.shell(f"buoy site resume {OLD}")
    assert {get(site, CLIENT, host)[0] for host in ("shop.test", HOST)} == {200}

    status, said = node.attempt("buoy site pause shop.test ww.shop.test")
    assert status == 1 and f"did you mean {HOST}" in said and get(site, CLIENT, "shop.test")[0] == 200, said
    assert f"still served as {HOST}" in node.shell("buoy site pause shop.test")
    assert "WARNING" not in node.shell(f"buoy site pause shop.test {HOST}")
    assert "WARNING" in node.shell("buoy site pause rare.test --force")
    names = "shop.test", HOST, "rare.test"
    assert {get(site, CLIENT, host)[0] for host in names} == {503}

    node.enable("console", "exec buoy console")
    node.shell("buoy block 203.0.113.0/24 --for 1h")
    page = require(20, lambda: node.run("curl", "-sm5", "--noproxy", "*", "127.0.0.1:9665/", check=False), "a console")
    listed = page.partition('<section id="holds">')[2].partition("</section>")[0]
    assert all(name in listed for name in (*names, "203.0.113.0/24")), page
    node.shell(f"buoy site resume {' '.join(names)}")
    assert {get(site, CLIENT, host)[0] for host in names} == {200}


def test_block_closes_and_refuses_every_kind_of_connection():
    shop = Shop(config=CONFIG + PROTOCOLS)
    first, second = shop.nodes
    serve_echo(shop)
    shop.start_clients()
    shop.await_shoppers(100)
    for network, why in ("10.8.1.0/24", "addresses that were served"), ("10.7.0.12", "a node"), ("2000::/3", "part"):
        status, said = second.attempt(f"buoy block {network} --for 1h")
        assert status == 1 and why in said, said
    assert json.loads(first.shell("buoy block --list --json")) == []

    def announcing(source):
        return f"PROXY TCP4 {source} {ADDRESS} 1000 7001\r\n".encode()

    # The first two stay with the process from before the commit.
    older, spared = connect(shop, BANNED, 7000), connect(shop, OTHER, 7000)
    assert echoes(older) and echoes(spared)
    shop.restore((CONFIG + PROTOCOLS).replace("timeout queue 10s", "timeout queue 11s"))
    tcp, proxied, kept = connect(shop, BANNED, 7000), connect(shop, CDN, 7001), connect(shop, BANNED)
    udp, cdn, http2 = connect(shop, BANNED, 7000, socket.SOCK_DGRAM), connect(shop, CDN, 81), connect(shop, BANNED)
    http2.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
    assert echoes(older) and echoes(tcp) and echoes(udp) and echoes(proxied, announcing(BANNED)) and http2.recv(999)
    assert exchange(kept)[0] == exchange(cdn, x_forwarded_for=BANNED)[0] == 200

    second.shell("buoy block 10.8.5.0/24 2001:db8::/32 --for 1h")
    assert [is_closed(connection) for connection in (older, tcp, proxied, kept)] == [True] * 4
    assert any(is_closed(http2) for _ in range(3))
    assert echoes(spared) and not echoes(udp) and get(shop, BANNED)[0] == 0
    assert not echoes(connect(shop, CDN, 7001), announcing(BANNED))
    assert echoes(connect(shop, CDN, 7001), announcing(OTHER))
    clients = BANNED, OTHER, "2001:db8::1", "2001:db9::1", f"::ffff:{BANNED}"
    assert [exchange(cdn, x_forwarded_for=client)[0] for client in clients] == [403, 200, 403, 200, 403]

    status, said = first.attempt(f"buoy unblock {BANNED}")
    assert status == 1 and "buoy unblock 10.8.5.0/24" in said
    assert "is unblocked" in first.shell("buoy unblock 10.8.5.0/24")
    assert "not in the list" in first.shell("buoy unblock 10.8.5.0/24")
    assert get(shop, BANNED)[0] == 200 and echoes(udp)
    assert [block["network"] for block in json.loads(second.shell("buoy block --list --json"))] == ["2001:db8::/32"]
    assert all(0 < status < 400 for status in shop.shoppers_since(0))
    assert json.loads(first.shell("buoy traffic --json"))["all"]["failed"] == 0

    first.shell("buoy block 10.8.1.0/24 --for 1h --force")
    time.sleep(15)
    assert set(shop.shoppers_since(time.time() - 10)) == {0}
    first.shell("buoy status")


def test_servers_that_were_taken_out_are_named_in_place_of_the_undo():
    shop = Shop()
    first, second = shop.nodes
    shop.start_clients()
    shop.await_shoppers(40)
    shop.restore(CONFIG + "  http-error status 503 content-type text/plain string soon\n")
    first.shell("buoy server maint web/web1 web/web2 web/web3 web/old web/sorry --force")
    require(40, lambda: "The probe" in second.attempt("buoy status")[1], "the probe fails", 1)
    for node in shop.nodes:
        problems = json.loads(node.attempt("buoy status --json")[1])["problems"]
        [advice] = {problem["advice"] for problem in problems}
        assert "--undo" not in advice and "taken out" in advice
    first.shell(advice.split(". ")[0].partition(": ")[2].replace(" web/old", "") + "; buoy server ready old || :")
    shop.await_shoppers(40)


def cpu_seconds(node):
    pid = stack.runtime(node, "show info").partition("\nPid: ")[2].split()[0]
    tasks = Path(f"/proc/{node.init()}/root/proc/{pid}/task")
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks.iterdir()) / 1e9


def test_cost_of_blocks():
    """It prints the figures of `./buoy bench blocks`. One process serves with and without the blocks in turn."""
    count, rounds = 100_000, 6
    site = Site(more=f"""listen direct
  bind :81
  server s {CLIENT}:8081
listen cdn
  bind :82
  http-request set-src rand(4294967295)
  server s {CLIENT}:8081
""")
    node = site.nodes[0]
    (WORK / "server.cfg").write_text("global\n nbthread 1\nfrontend s\n mode http\n timeout client 1m\n bind :8081\n"
                                     " http-request return status 200\n")
    site.client.spawn(PROGRAM, "balancer", "-db", "-f", WORK / "server.cfg")
    addresses = random.Random(1).sample(range(11 << 24, 127 << 24), count)
    node.write("/root/list", "".join(f"{ipaddress.IPv4Address(address)}\n" for address in addresses))
    loads = {"a kept connection": [f"http://{ADDRESS}:81/"], "set-src to a random address": [f"http://{ADDRESS}:82/"],
             "a new connection": ["-H", "connection: close", f"http://{ADDRESS}:81/"]}

    def cost(arguments):
        before = cpu_seconds(node)
        served = int(site.client.run("wrk", "-t1", "-c32", "-d1s", *arguments).split(" requests in")[0].split()[-1])
        return (cpu_seconds(node) - before) / served * 1e6

    require(20, lambda: ":8081" in site.client.run("ss", "-Hltn"), "the server listens")
    costs = {load: ([], []) for load in loads}
    for number in range(rounds + 1):
        for side, command in enumerate(["unblock --file /root/list", "block --file /root/list --for 1h"]):
            began = time.time()
            node.shell(f"buoy {command}", 120)
            if number == 1:
                print(f"buoy {command} takes {time.time() - began:.1f} s")
            assert json.loads(node.attempt("buoy status --json")[1])["blocks"] == side * count
            for load, arguments in loads.items():
                costs[load][side].append(cost(arguments))
    for load, (free, held) in costs.items():
        more = sorted(100 * (blocked / plain - 1) for plain, blocked in zip(free[1:], held[1:], strict=True))
        print(f"{load}: {statistics.median(free[1:]):.2f} µs of CPU a request, and {statistics.median(held[1:]):.2f} "
              f"with {count} blocks: {statistics.median(more):+.1f} % ({more[0]:+.1f} to {more[-1]:+.1f})")
