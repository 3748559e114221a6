"""A converted pair with its own service: the service dies, checks are added, and a maintenance file moves it."""
import time

import pytest

from lab.network import Host
from lab.stack import Stack
from lab.system import require

from .keepalived_shapes import TRACKS, expand, instance, script
from .pair import Pair
from .test_status_and_drill import status

FLOATING = "192.0.2.20"
SERVICE = """
import os, socketserver
class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        for _ in self.rfile:
            self.wfile.write(os.uname().nodename.encode())
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("", 80), Echo).serve_forever()
"""


def serve(node):
    node.shell("setsid python3 /run/service.py </dev/null >/dev/null 2>&1 & echo $! >/run/service.pid")


def kill(node):
    node.shell("kill -9 $(cat /run/service.pid); rm /run/service.pid")


def ask(connection):
    connection.sendall(b"\n")
    return connection.recv(9).decode()


class Converted(Pair):
    def __init__(self, lines, notify="", is_marked=True):
        super().__init__("buoy")
        self.client = Host("client")
        self.switch.plug(self.client, "eth0", "192.0.2.9/24")
        self.power_on()
        conf = script(lines, command='script "/usr/bin/pgrep -F /run/service.pid"; timeout 5') \
            + instance(f"{TRACKS}; {notify}", priorities="101|100")
        crm = self.migrate([expand(conf, 1), expand(conf, 2)], "--stateless",
                           "--node", "n1=192.0.2.11", "--node", "n2=192.0.2.12")
        for node in self.values():
            node.write("/run/service.py", SERVICE)
            serve(node)
            Stack().enable(node)
        require(90, lambda: "Online: [ n1 n2 ]" in self.tool("crm_mon", "-1", check=False), "both are online")
        unmarked = crm.replace(" meta service-of=web check-kind=service", "")
        self.tool("crm", "--wait", "configure", text=crm if is_marked else unmarked)
        self.await_server("n1")

    def connect(self):
        connection = self.client.socket(FLOATING)
        connection.settimeout(2)
        connection.connect((FLOATING, 80))
        return connection

    def await_server(self, name):
        def serves():
            try:
                with self.connect() as connection:
                    return ask(connection) == name
            except OSError:
                return False

        require(30, serves, f"{name} serves", 0.2)


@pytest.mark.parametrize("lines, notify", [("weight 2", ""), ("weight -20", "notify /usr/bin/true root"), ("", "")],
                         ids=["plus", "minus-notify", "fault"])
def test_dead_service_after_a_move_by_hand(lines, notify):
    pair = Converted(lines, notify)
    first, second = pair.values()
    pair.tool("crm", "--wait", "resource", "move", "web", "n2")
    pair.await_server("n2")
    kill(second)
    pair.await_server("n1")
    status(first, 1, "clients are served by n1, but a failover would not work now")
    assert 'buoy_node_can_take_over{node="n2"} 0' in pair.tool("metrics")

    kill(first)
    status(second, 2, "clients are not served")
    pair.is_idle()
    assert f"{FLOATING}/" in first.run("ip", "address") + second.run("ip", "address")
    serve(first)
    pair.await_server("n1")
    serve(second)
    pair.await_server("n2")
    status(first, 0, "clients are served by n2, and a failover would work")


def test_dead_service_in_a_cluster_without_marks():
    pair = Converted("weight 2", is_marked=False)
    first, second = pair.values()
    pair.tool("crm", "--wait", "resource", "move", "web", "n2")
    pair.await_server("n2")
    kill(second)
    status(first, 2, "the check alive fails on n2")
    command, = [part for part in first.attempt("buoy check")[1].split("'") if part.endswith("service-of web")]
    first.shell(f"buoy {command}")
    pair.await_server("n1")


def test_new_check_and_maintenance_file_end_no_connection():
    pair = Converted("weight 2")
    with pair.connect() as held:
        assert ask(held) == "n1"
        pair.tool("crm", "--wait", "configure", text="""
            primitive slow ocf:buoy:Check params script="sleep 2; test ! -e /run/maintenance" op monitor interval=1s
            clone slow-clone slow
            location web-slow web rule -inf: not_defined slow or slow eq 0\n""")
        assert ask(held) == "n1"
        pair["n1"].shell("touch /run/maintenance")
        pair.await_server("n2")

        # A reset would follow the move within the reset_delay of 3 s.
        time.sleep(4)
        assert ask(held) == "n1"
