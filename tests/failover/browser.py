"""The first user's own test: the statistics page is open, the active node goes down, and F5 is pressed."""
import json
import os
import select
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from configurations import FLOATING_IP
from faults import Faults
from machines import LabError, now

PAGE = f"http://admin:admin@{FLOATING_IP}:32700/"
EVENTS, DELAYS = ("poweroff", "reboot", "powercut"), (0, 0.5, 2, 10)
# TCP sends a lost SYN again after a second.
ALLOWED, ALLOWED_WITH_LOST_SYN = 0.7, 1.2
PATIENCE = 20
HALF_A_REQUEST = f"""
import socket
connection = socket.create_connection(("{FLOATING_IP}", 32700), {PATIENCE})
connection.sendall(b"GET / HTTP/1.1")
print("sent")
try:
    connection.recv(1)
except ConnectionResetError:
    print("reset")
"""


class Chromium:
    """On the lab's client, where it reaches nothing else. The DevTools pipe crosses network namespaces."""

    def __init__(self, lab):
        home = lab.directory / "browser"
        home.mkdir(exist_ok=True)
        self.process = lab.spawn(
            "client", "sh", "-c", f'HOME={home} TMPDIR={home} exec "$@" 3<&0 4>&1 >/dev/null 2>&1', "sh", "chromium",
            "--headless", "--remote-debugging-pipe", f"--user-data-dir={home}", "--disable-gpu", "--disable-quic",
            "--no-first-run", "--no-proxy-server", "--disable-background-networking", "--disable-component-update",
            "--disable-sync", *["--no-sandbox"] * (os.geteuid() == 0), "about:blank", text=False, bufsize=0)
        self.unread, self.calls, self.session = b"", 0, {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        self.call("Page.enable")

    def send(self, method, **parameters):
        self.calls += 1
        call = dict(id=self.calls, method=method, params=parameters, **self.session)
        self.process.stdin.write(json.dumps(call).encode() + b"\0")

    def receive(self, is_wanted, seconds):
        end = now() + seconds
        while True:
            while b"\0" not in self.unread:
                if not select.select([self.process.stdout], [], [], max(0, end - now()))[0]:
                    return None
                if not (data := self.process.stdout.read(1 << 16)):
                    raise LabError("Chromium has exited")
                self.unread += data
            text, self.unread = self.unread.split(b"\0", 1)
            if is_wanted(message := json.loads(text)):
                return message

    def call(self, method, **parameters):
        self.send(method, **parameters)
        reply = self.receive(lambda message: message.get("id") == self.calls, 60)
        if not reply or "result" not in reply:
            raise LabError(f"Chromium: {method}: {reply}")
        return reply["result"]

    def load(self, method, **parameters):
        """The seconds until a page was there and its text; None if there is none in time."""
        began = now()
        self.send(method, **parameters)
        if not self.receive(lambda message: message.get("method") == "Page.loadEventFired", PATIENCE):
            return None
        return now() - began, self.call("Runtime.evaluate", expression="document.body.innerText")["result"]["value"]

    def close(self):
        self.session = {}
        self.send("Browser.close")
        self.process.wait(60)


def is_statistics(page):
    return page is not None and "kube-mast01" in page[1]


def press_f5(cluster, chromium, event, delay):
    """The page that F5 brings `delay` seconds after the event has begun on the active node."""
    node = cluster.active
    # The second load shows that F5 works while nothing has happened.
    for page in chromium.load("Page.navigate", url=PAGE), chromium.load("Page.reload"):
        if not is_statistics(page):
            raise LabError(f"the statistics page does not load before the {event}: {page}")
    if event == "powercut":
        # It is over in an instant, so F5 must not come first. That case is cut_a_request.
        node.cable("down")
    with ThreadPoolExecutor(1) as pool:
        fault = pool.submit(getattr(Faults(cluster), event), node, None)
        time.sleep(delay)
        page = chromium.load("Page.reload")
    fault.result()
    node.power_on()
    return page


def cut_a_request(cluster):
    """F5 just before the power goes: the request is acknowledged, and the response never comes.

    Returns the seconds from the power cut until the client is reset; None if it still waits.
    """
    node = cluster.active
    client = cluster.lab.spawn("client", sys.executable, "-uc", HALF_A_REQUEST)
    if client.stdout.readline() != "sent\n":
        raise LabError("the statistics page takes no connection")
    began = now()
    with ThreadPoolExecutor(1) as pool:
        fault = pool.submit(node.cut_power)
        is_reset = client.stdout.readline() == "reset\n"
        seconds = now() - began if is_reset else None
    fault.result()
    node.power_on()
    return seconds


def judge(page, event, delay):
    """What the user saw, and whether that is as promised."""
    if page is None:
        return f"no page {PATIENCE} s after F5", False
    if not is_statistics(page):
        return f"an error page after {page[0]:.2f} s: {' '.join(page[1].split())[:200]}", False
    may_lose_syn = event == "powercut" and delay == 0
    return f"the page is there after {page[0]:.2f} s", page[0] <= (ALLOWED_WITH_LOST_SYN if may_lose_syn else ALLOWED)
