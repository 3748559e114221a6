"""What HTTP/3 and UDP clients notice of a move and of a crash."""
import json
import pathlib
import socket
import subprocess

import pytest

from lab import pair as lab, traffic
from lab.browser import Chromium
from lab.network import Host
from lab.pair import HEAD, HERE, VIP, until
from lab.system import REPOSITORY, certificate, now, sh

OTHER = "10.8.0.10"
CONFIGURATION = HEAD.replace("nbthread 1", "nbthread 2") + f"""listen web
  bind :443 ssl crt /mnt/etc/site.pem
  bind quic4@:443 ssl crt /mnt/etc/site.pem alpn h3
  http-request set-header x-value %HV
  http-response set-header alt-svc 'h3=":443"'
  use-server silent if {{ path /wait }}
  server s {HERE}:7001 maxconn 4
  server silent {HERE}:7009 weight 0
udp-lb dns
  dgram-bind :{traffic.PORTS['udp']}
  proxy-requests 1
  proxy-responses 1
  server s {OTHER}:{traffic.PORTS['tcp']}
"""


@pytest.fixture
def pair(start):
    with socket.create_server((HERE, 7009), backlog=100):
        yield start({"haproxy.cfg": CONFIGURATION, "site.pem": certificate("site")})


@pytest.fixture
def other(pair):
    pair.switch.plug(host := Host("other"), "eth0", f"{OTHER}/24")
    return host


def crowd(options):
    process = subprocess.Popen([REPOSITORY / "tests/balancer/http3/h3client.py", VIP, "443", *options.split()],
                               stdout=subprocess.PIPE, text=True)
    assert json.loads(process.stdout.readline())["event"] == "ready"
    return process


def events(process):
    return [json.loads(line) for line in process.stdout]


@pytest.mark.parametrize("change", ["move", "reload", "restart"])
def test_planned(pair, other, change, record_property):
    traffic.serve(other, OTHER)
    clients, queries = crowd("--connections 200 --pause 2 --patience 10"), traffic.Client(other, [f"udp@{VIP}"], 0.005)
    for _ in range(3 if change == "restart" else 20):
        if change == "move":
            pair.move()
        elif change == "reload":
            pair.active.buoy("crm", "resource", "reload", "haproxy")
        else:
            pair.active.stop_daemon()
            pair.active.start_daemon()
            pair.settle()
    seen = queries.end()
    clients.terminate()
    *others, summary = events(clients)
    record_property("figures", f"{summary}, {sum(map(len, seen.served.values()))} queries")
    assert ([event for event in others if event["event"] != "goaway"], seen.failed) == ([], [])


@pytest.mark.parametrize("fault", ["power", "balancer", "draining"])
def test_waiting_clients_are_reset(pair, fault, record_property):
    clients, node = crowd("--connections 20 --wait --path /wait --patience 20"), pair.active
    if fault == "draining":
        pair.move()
        until("the drain has them", lambda: "20 " in node.buoy("drain"))
    pair.settle()
    node.buoy("crm_resource", "--wait")
    began = now()
    if fault == "balancer":
        node.shell("kill -KILL $(cat /run/haproxy.pid)")
    else:
        node.cut_power()
    waits = [e["at"] - began for e in events(clients) if e["event"] == "ended" and e["why"] == "reset"]
    record_property("figures", f"{len(waits)} resets within {max(waits, default=0):.2f} s")
    assert len(waits) == 20
    assert 0 < min(waits) <= max(waits) < (1.7 if fault not in ("balancer", "draining") else 1)


def test_f5_after_a_power_cut(pair, other, record_property):
    key = sh(f"openssl pkey -in {pair.active.file('site.pem')} -pubout -outform der | openssl sha256 -binary | base64")
    chromium = Chromium(other, [f"--ignore-certificate-errors-spki-list={key.strip()}",
                                f"--origin-to-force-quic-on={VIP}:443"])
    assert chromium.load("Page.navigate", url=f"https://{VIP}/")[1] == "7001 HTTP/3.0"
    assert chromium.load("Page.reload")[1] == "7001 HTTP/3.0"
    pair.active.cut_power()
    seconds, page = chromium.load("Page.reload")
    record_property("figures", f"{page} after {seconds:.2f} s")
    assert page.startswith("7001 HTTP/")
    assert seconds < 1.7


def test_standby_without_the_library(pair):
    pair.passive.shell(f"mount --bind /dev/null {next(pathlib.Path('/usr/lib').glob('*/libngtcp2.so.16'))}")
    pair.active.buoy("crm", "resource", "reload", "haproxy")
    until("the status names the package", lambda: "libngtcp2" in pair.active.buoy("status", check=False))
    pair.crash()
    assert lab.get(443, tls=True)[0] == 200
