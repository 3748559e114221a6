"""The first user's own test: the statistics page is open, the active node is powered off, and F5 is pressed."""
import json
import os
import select

from configurations import FLOATING_IP
from faults import Faults
from machines import LabError, now

PAGE = f"http://admin:admin@{FLOATING_IP}:32700/"
# Time for one lost SYN, which TCP sends again after a second.
ALLOWED = 1.2
PATIENCE = 20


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


def press_f5_after_poweroff(cluster):
    """What the user saw, and the promises that this breaks."""
    chromium, node = Chromium(cluster.lab), cluster.active
    try:
        # The second load shows that F5 works while nothing has happened.
        for page in chromium.load("Page.navigate", url=PAGE), chromium.load("Page.reload"):
            if not is_statistics(page):
                raise LabError(f"the statistics page does not load before the power-off: {page}")
        Faults(cluster).poweroff(node, None)
        page = chromium.load("Page.reload")
    finally:
        chromium.close()
        node.power_on()
    if page is None:
        return f"no page {PATIENCE} s after F5", ["hanging"]
    if not is_statistics(page):
        return f"an error page after {page[0]:.2f} s: {' '.join(page[1].split())[:200]}", ["failed"]
    return f"the page is there after {page[0]:.2f} s", ["hanging"] * (page[0] > ALLOWED)
