#!/usr/bin/python3 -B
"""Makes the pictures of docs/images from real clusters in namespaces. Run it as root, on a quiet machine.

console: the screenshot. measure: failover.json. chart: failover.png from that file. The program is $BUOY or out/buoy.
"""
import argparse
import base64
import functools
import json
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/cluster"))

from lab import figures, stack, traffic  # noqa: E402
from lab.booted import verdict  # noqa: E402
from lab.browser import Chromium  # noqa: E402
from lab.machine import Machine  # noqa: E402
from lab.network import Host, Switch  # noqa: E402
from lab.sandbox import Sandbox  # noqa: E402
from lab.system import REPOSITORY, now, require  # noqa: E402

IMAGES, EXAMPLE = REPOSITORY / "docs/images", REPOSITORY / "examples/three-nodes"
FLOATING, SERVERS = "192.168.4.20", [f"192.168.4.2{i}" for i in "123"]
ROUNDS, SETTLING, CONNECTIONS = 5, 6, 50
# Each with further lines for keepalived.conf.
STACKS = {"Buoy": (stack.Stack, ""),
          "keepalived, tuned (advert_int 0.1)": (stack.Keepalived, "version 3\nadvert_int 0.1"),
          "keepalived": (stack.Keepalived, ""),
          "Pacemaker": (stack.Pacemaker, "")}
SITE = f"""
frontend https
  mode http
  bind :443 ssl crt /etc/haproxy/site.pem
  default_backend web
backend web
  mode http
  server web1 {SERVERS[0]}:8080 check
  server web2 {SERVERS[1]}:8080 check
"""


class Pair:
    """Beside keepalived and Pacemaker, HAProxy runs on both nodes already."""

    def __init__(self, name):
        kind, more = STACKS[name]
        self.stack, switch, self.client, self.servers = kind(), Switch(), Host("client"), Host("servers")
        switch.plug(self.client, "eth0", "192.168.4.30/27")
        switch.plug(self.servers, "eth0", *(f"{address}/27" for address in SERVERS))
        traffic.serve(self.servers, *SERVERS)
        self.nodes = [Machine(f"lb{i}", i, lambda n: switch.plug(
            n, "eth0", f"192.168.4.1{n.number}/27", mac=f"02:00:00:00:00:0{n.number}"), self.stack.layers())
            for i in (1, 2)]
        members = {node.name: f"192.168.4.1{node.number}" for node in self.nodes}
        resources = (EXAMPLE / "cluster.crm").read_text().splitlines(True)
        for node in self.nodes:
            node.write(stack.HAPROXY_CFG, (EXAMPLE / "haproxy.cfg").read_text())
            node.power_on()
            if isinstance(self.stack, stack.Rival):
                self.stack.start_haproxy(node)
                resources = [line for line in resources if "haproxy" not in line]
            self.stack.start(node, stack.corosync_conf(members) if self.stack.has_cib
                             else stack.keepalived_conf(100 + node.number, [f"{FLOATING}/27"], more))
        if self.stack.has_cib:
            self.stack.await_members(self.nodes)
            self.nodes[0].shell("crm configure", text="".join(resources) + "commit\n")

    def active(self):
        if self.stack.has_cib:
            self.stack.await_members(self.nodes)
            self.nodes[0].shell("crm_resource --wait")
        time.sleep(SETTLING)
        node, = require(60, lambda: [n for n in self.nodes if f"{FLOATING}/" in n.run("ip", "address")], "an owner")
        return node

    def power_cut(self):
        """The longest time without a response for a client that connects every 20 ms, and the connections kept."""
        active, client = self.active(), traffic.Client(self.client, [f"tcp@{FLOATING}"])
        require(30, lambda: client.unserved() < 0.1, "the client is served")
        client.open(["echo", "watch"] * (CONNECTIONS // 2))
        time.sleep(2)
        began = now()
        active.cut_power()
        time.sleep(SETTLING)
        require(60, lambda: client.unserved() < 0.1, "the other node serves")
        seen = client.end(3)
        active.power_on()
        return {"outage": round(verdict.measure(seen, began, lambda _: False, 0).outage, 2),
                "kept": sum(not connection.why for connection in seen.connections)}


def outages(name):
    pair = Pair(name)
    return [pair.power_cut() for _ in range(ROUNDS)]


def measure():
    results = {name: Sandbox(functools.partial(outages, name), 900).result() for name in STACKS}
    (IMAGES / "failover.json").write_text(json.dumps(results) + "\n")
    for name, runs in results.items():
        figures.record("chart", name, "outage, s", [run["outage"] for run in runs])
        figures.record("chart", name, f"connections kept, of {CONNECTIONS}", [run["kept"] for run in runs])


def chart():
    from matplotlib.figure import Figure

    figure = Figure(figsize=(8.6, 2.8), layout="constrained")
    panels = {"outage": ("Seconds without service", "{:.2f} s"),
              "kept": ("Open TCP connections kept", f"{{:.0f}} of {CONNECTIONS}")}
    for axes, (key, (title, label)) in zip(figure.subplots(1, 2, sharey=True), panels.items()):
        for name, runs in reversed(json.loads((IMAGES / "failover.json").read_text()).items()):
            median = statistics.median(values := [run[key] for run in runs])
            axes.barh(name, median, 0.6, color="#1f6fb2" if name == "Buoy" else "#aab4be")
            axes.plot(values, [name] * len(values), "k|", markersize=7)
            axes.annotate(label.format(median), (max(values), name), (6, 0), textcoords="offset points", va="center")
        axes.margins(x=0.3)
        axes.set_xticks([])
        axes.spines[["top", "right", "bottom"]].set_visible(False)
        axes.set_title(title, loc="left")
    figure.supxlabel(f"The active node loses its power. Bars are medians, and marks the {ROUNDS} runs. "
                     "keepalived and Pacemaker run with HAProxy 3.2.", fontsize=9)
    figure.savefig(IMAGES / "failover.png", dpi=110)


def add_site(pair):
    """A web site with TLS, a probe, and a client that requests it."""
    node = pair.active()
    node.write(stack.HAPROXY_CFG, (EXAMPLE / "haproxy.cfg").read_text() + SITE)
    node.shell("""openssl req -x509 -newkey rsa:2048 -nodes -days 90 -subj /CN=www.example.com -keyout - \\
            -addext subjectAltName=DNS:www.example.com,DNS:example.com >/etc/haproxy/site.pem
        buoy apply --force && buoy probe add --insecure https://www.example.com/""")
    pair.client.spawn("sh", "-c", f"exec curl -sk --noproxy '*' --rate 20/s $(yes https://{FLOATING}/ | head -9000)")


def screenshot():
    pair = Pair("Buoy")
    pair.power_cut()
    add_site(pair)
    active, client = pair.active(), traffic.Client(pair.client, [f"tcp@{FLOATING}"], 0.1)
    client.open(["watch"] * 24)
    active.enable("console", "exec buoy console")
    require(60, lambda: active.attempt("buoy status && ss -Hltn sport 9665 | grep .")[0] == 0, "all is well")
    browser = Chromium(active)
    browser.call("Emulation.setDeviceMetricsOverride", width=1200, height=760, deviceScaleFactor=1, mobile=False)
    browser.call("Emulation.setScrollbarsHidden", hidden=True)
    browser.load("Page.navigate", url="http://127.0.0.1:9665/")
    # The curves begin when the page opens.
    time.sleep(20)
    browser.call("Emulation.setDeviceMetricsOverride", width=1200, deviceScaleFactor=1, mobile=False,
                 height=browser.evaluate("document.documentElement.scrollHeight"))
    return base64.b64decode(browser.call("Page.captureScreenshot")["data"])


def console():
    (IMAGES / "console.png").write_bytes(Sandbox(screenshot).result())


if __name__ == "__main__":
    steps = {step.__name__: step for step in (console, measure, chart)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", nargs="+", choices=steps)
    for chosen in parser.parse_args().steps:
        steps[chosen]()
