"""After a move, HTTP clients leave the previous node without a failed request. Everything else drains."""
import http.client
import json
import select
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from lab.explore.ordinary.clients import Connection
from lab.pair import CLONES, HEAD, HERE, RESOURCES, VIP, AllActive, Pair, get, until
from lab.system import REPOSITORY, certificate

OTHER_VIP = "10.8.0.51"
SITE = HEAD.replace("global", "global\n  hard-stop-after 100ms") + f"""listen plain
  mode tcp
  bind :81
  server s {HERE}:7001
listen web
  bind :80
  bind :443 ssl crt /mnt/etc/site.pem
  bind quic4@:443 ssl crt /mnt/etc/site.pem alpn h3
  retries 0
  http-reuse never
  option http-server-close
  http-request set-header x-value %[hostname]
  use-server slow if {{ path /slow }}
  server s {HERE}:7001
  server slow {HERE}:7009 weight 0
"""
DENY = "  http-request deny\n"


class Unprotected(Pair):
    resources = RESOURCES.replace(f"ip={VIP}", f"ip={VIP} protection=off")


@pytest.fixture
def pair(start):
    return start({"haproxy.cfg": SITE, "site.pem": certificate("version1")}, Unprotected)


def ask(client):
    """The node that has served. http.client repeats nothing, and reconnects only after `connection: close`."""
    client.request("GET", "/")
    return client.getresponse().read().decode().split()[1]


def kept(port=80, address=VIP):
    ask(client := http.client.HTTPConnection(address, port, timeout=30))
    return client


def is_closed(wire, seconds=30):
    return bool(select.select([wire], [], [], seconds)[0]) and wire.recv(1) == b""


def test_kept_client_leaves_after_its_next_response(pair):
    client, plain, home, first = kept(), kept(81), kept(), pair.active
    pair.move()
    assert [ask(client), ask(client)] == [first.name, pair.active.name]
    pair.move()
    ask(home)
    ask(plain)
    assert home.sock and plain.sock


def test_busy_clients_lose_no_request_in_moves(pair):
    over, served = threading.Event(), {}

    def load(number):
        client = kept()
        while not over.wait(0.002):
            served[number] = ask(client)

    with ThreadPoolExecutor() as threads:
        loads = [threads.submit(load, number) for number in range(4)]
        try:
            for restarts in False, False, True, True:
                if restarts:
                    node, process = pair.active, pair.active.balancer()
                    node.stop_daemon()
                    node.start_daemon()
                    pair.settle()
                    # A new daemon replaces the balancer that it finds. Like any reload, that closes idle connections.
                    until("the standby is a new process", lambda: node.balancer() != process)
                else:
                    pair.move()
                until("all clients have followed", lambda: set(served.values()) == {pair.active.name}, 10)
        finally:
            over.set()
            for one in loads:
                one.result()


def test_http3_client_leaves_after_a_move(pair):
    client = subprocess.Popen([REPOSITORY / "tests/balancer/http3/h3client.py", VIP, "443",
                               "--connections=1", "--pause=1"],
                              stdout=subprocess.PIPE, text=True)
    assert json.loads(client.stdout.readline())["event"] == "ready"
    pair.move()
    until("the drain is over", lambda: "no address" in pair.passive.buoy("drain"), 30)
    client.terminate()
    assert [json.loads(line)["event"] for line in client.stdout][:-1] == ["goaway"]


@pytest.mark.parametrize("leaving", ["move", "standby", "stop"])
def test_new_rule_reaches_a_draining_node(pair, leaving):
    client, previous, following = kept(), pair.active, pair.passive
    {"move": pair.move, "stop": previous.stop_daemon,
     "standby": lambda: following.buoy("crm", "-w", "node", "standby", previous.name)}[leaving]()
    until("the balancer is started", following.file("/run/haproxy.pid").exists)
    following.write("haproxy.cfg", SITE + DENY)
    following.buoy("apply", check=leaving != "stop")
    assert is_closed(client.sock)
    assert get(80)[0] == 403


def test_draining_standby_passes_over_a_draft_and_only_a_reload_has_a_deadline(pair):
    plain, idle, previous = kept(81), kept(), pair.active
    pair.move()
    previous.write("haproxy.cfg", SITE + DENY)
    assert not is_closed(idle.sock, 3) and not is_closed(plain.sock, 1)
    assert get(80, host=previous.address)[0] == 200
    pair.active.buoy("reload")
    assert is_closed(plain.sock)


def test_draining_node_without_servers_sends_no_503(pair):
    client = kept()
    pair.move()
    pair.passive.rules("output", "tcp dport 7001 reject with tcp reset")
    with pytest.raises(ConnectionResetError):
        ask(client)


@pytest.mark.parametrize("keeper", [False, True])
def test_drain_idle_spares_requests_and_closes_tunnels(pair, keeper):
    def connect(protocol):
        return Connection(socket.create_connection((VIP, 443), 60), protocol)

    with socket.create_server((HERE, 7009)) as server, ThreadPoolExecutor() as threads:
        server.settimeout(30)
        tunnel, late, previous = socket.create_connection((VIP, 80)), connect("http/1.1"), pair.active
        tunnel.sendall(b"GET /slow HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n")
        (far := server.accept()[0]).recv(999)
        far.sendall(b"HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n")
        assert b" 101 " in tunnel.recv(999)
        posts = [threads.submit(connect(protocol).post, "slow") for protocol in ("http/1.1", "h2")]
        waiting = [server.accept()[0] for _ in posts]
        previous.stop_daemon() if keeper else pair.move()
        posts.append(threads.submit(late.post, "slow"))
        waiting.append(server.accept()[0])

        # From here on the requests have been silent for longer than the tunnel.
        tunnel.sendall(b"x")
        assert far.recv(1) == b"x"
        previous.buoy("drain", "--idle")
        assert is_closed(tunnel)
        for request in waiting:
            request.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")
        assert [post.result()["status"] for post in posts] == ["200"] * 3


def test_only_the_clients_of_the_address_that_moves_leave(start):
    class TwoAddresses(AllActive):
        resources = CLONES + "".join(
            f"primitive {name} IPaddr2 params ip={ip} drain_limit=1min\nlocation {name}-home {name} 50: n1\n"
            f"colocation {name}-with inf: {name} balancers\n" for name, ip in (("one", VIP), ("two", OTHER_VIP)))

    first, second = start({"haproxy.cfg": SITE, "site.pem": certificate("site")}, TwoAddresses).nodes
    first.buoy("crm_resource", "--wait")
    moving, staying = kept(), kept(address=OTHER_VIP)
    first.buoy("crm", "-w", "resource", "move", "one", second.name)
    until("the client has followed", lambda: ask(moving) == second.name)
    assert ask(staying) == first.name and staying.sock


def test_drain_idle_closes_a_connection_whose_download_has_ended(pair):
    with socket.create_server((HERE, 7009)) as server, socket.create_connection((VIP, 80), 30) as client:
        server.settimeout(30)
        previous = pair.active
        client.sendall(b"GET /slow HTTP/1.1\r\nhost: x\r\n\r\n")
        (far := server.accept()[0]).recv(999)
        far.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n")
        assert b" 200 " in client.recv(999)
        pair.move()
        far.sendall(b"x")
        assert client.recv(1) == b"x"
        previous.buoy("drain", "--idle")
        assert is_closed(client)
