"""A dead server and a sick one: reloads and applies fail no request, and the console names each once."""
import http.server
import re
import threading
import time

import pytest

from lab.daily import ADDRESS, CLIENT, Site
from lab.kubernetes.clients import Endpoint, client_context
from lab.kubernetes.standin import ApiServer
from lab.network import Host
from lab.stack import HAPROXY_CFG
from lab.system import require

ROUNDS, DEAD = 20, "10.7.0.99"

# Without retries every request to the dead server fails.
WEB = f"""listen web
  bind :81
  retries 0
  option httpchk GET /
  default-server check inter 1s
  server good {CLIENT}:8001
  server sick {CLIENT}:8002
  server dead {DEAD}:8003
"""


class WebServer(http.server.ThreadingHTTPServer):
    def __init__(self, host: Host, port: int, status: int) -> None:
        self.status = status
        with host.entered():
            super().__init__(("", port), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_bind(self):
        """The base class would ask DNS for the host's name."""
        self.socket.bind(self.server_address)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()


def await_states(node, **states):
    def listed():
        return {words[0].split("/")[1]: words[2] for line in node.shell("buoy server list").splitlines()[1:]
                if (words := line.split())[0].startswith(("web/", "kubernetes-etcd/"))}
    require(30, lambda: states.items() <= listed().items(), f"the servers are {states}")


def failures_in_changes(site, request):
    """`request` returns what went wrong. Both nodes reload and apply in turn."""
    results, done = [], threading.Event()

    def ask():
        while not done.wait(0.02):
            try:
                results.append(request())
            except OSError as error:
                results.append(str(error))

    clients = [threading.Thread(target=ask, daemon=True) for _ in range(2)]
    for client in clients:
        client.start()
    for turn in range(ROUNDS):
        node = site.nodes[turn // 2 % 2]
        node.shell("buoy reload" if turn % 2 else f"echo '# {turn}' >>{HAPROXY_CFG}; buoy apply")
        time.sleep(turn % 3 * 0.4)
    done.set()
    for client in clients:
        client.join()
    assert len(results) > 10 * ROUNDS
    return [result for result in results if result]


def test_reloads_in_http_mode():
    site = Site()
    first = site.nodes[0]
    WebServer(site.client, 8001, 200)
    sick = WebServer(site.client, 8002, 500)
    first.shell(f"cat >>{HAPROXY_CFG}; buoy apply", text=WEB)
    await_states(first, good="UP", sick="DOWN", dead="DOWN")

    def request():
        with site.client.socket(ADDRESS) as connection:
            connection.settimeout(9)
            connection.connect((ADDRESS, 81))
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            response = connection.recv(4096)
            return None if b" 200 " in response else repr(response[:20])

    assert failures_in_changes(site, request) == []

    # With this rise, only the first check after a reload can bring the server back in time.
    first.shell(f"sed -i 's/inter 1s/& rise 1000/' {HAPROXY_CFG}; buoy apply")
    require(10, lambda: "L7STS" in first.shell("buoy server list"), "the sick server has failed its first check")
    sick.status = 200
    first.shell("buoy reload")
    await_states(first, good="UP", sick="UP", dead="DOWN")


def test_servers_that_have_swapped_before_a_reload():
    site = Site()
    first = site.nodes[0]
    good, sick = WebServer(site.client, 8001, 200), WebServer(site.client, 8002, 500)
    first.shell(f"cat >>{HAPROXY_CFG}; buoy apply", text=WEB.replace("inter 1s", "inter 10m"))
    await_states(first, good="UP", sick="DOWN")
    good.status, sick.status = 500, 200
    first.shell("buoy reload")
    await_states(first, good="DOWN", sick="UP")


def kubernetes_site(readyz):
    """cp1 gives that status for /readyz, cp2 is sick, and cp3 is dead."""
    site = Site()
    for number, status in (1, readyz), (2, 500):
        host = Host(f"cp{number}")
        site.switch.plug(host, "eth0", f"10.7.0.2{number}/24")
        ApiServer(host).readyz = status
    site.nodes[0].shell(f"buoy init --no-invite --address {ADDRESS} --kubernetes 10.7.0.21 10.7.0.22 {DEAD}")
    await_states(site.nodes[0], cp1="UP", cp2="NOLB", cp3="DOWN")
    return site


@pytest.mark.parametrize("readyz", [200, 401])
def test_reloads_with_the_kubernetes_listener(readyz):
    site = kubernetes_site(readyz)
    endpoint = Endpoint(ADDRESS, client_context())
    site.nodes[0].shell(f"buoy probe add https://{ADDRESS}:6443/version --insecure")

    def request():
        server = endpoint.server(site.client)
        return None if server == "cp1" else f"the server is '{server}'"

    assert failures_in_changes(site, request) == []


def test_reloads_beside_an_api_server_without_etcd():
    """After a reload the first server is alone in the best class until the others have been checked."""
    site = Site()
    for number in 1, 2, 3:
        host = Host(f"cp{number}")
        site.switch.plug(host, "eth0", f"10.7.0.2{number}/24")
        ApiServer(host).etcd = 500 if number == 1 else 200
    first = site.nodes[0]
    first.shell(f"buoy init --no-invite --address {ADDRESS} --kubernetes 10.7.0.21 10.7.0.22 10.7.0.23")
    first.shell(f"sed -i 's/inter [0-9a-z]*/inter 10m/g' {HAPROXY_CFG}; buoy apply; buoy reload")
    require(30, lambda: len(re.findall(r"kubernetes/cp\d +\S+ +UP", first.shell("buoy server list"))) == 3,
            "all servers have had their first check")


def test_console_has_each_api_server_once():
    first, _ = kubernetes_site(401).nodes
    first.enable("buoy-console", "exec env BUOY_CONSOLE_PASSWORD=word buoy console --allow-actions")
    curl = "curl -sf -u any:word --noproxy '*' -H 'X-Requested-With: test' http://localhost:9665"
    require(20, lambda: "Check cp3" in first.attempt(f"{curl}/state")[1], "the console names the dead server")
    page = first.shell(f"{curl}/state")
    assert re.findall(r'<th scope="row">(cp[^<]*)', page) == ["cp3", "cp2", "cp1"], page
    assert page.count("Check cp3") == 1 and "1 of 3 up" in page, page

    action, = re.findall(r'data-action="(server/maint/[^"]*cp2)"', page)
    first.shell(f"{curl}/{action} -d ''")
    lines = [line for line in first.shell("buoy server list").splitlines() if "/cp2" in line]
    assert len(lines) == 4 and all("MAINT" in line for line in lines), lines
