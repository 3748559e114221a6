"""A pair in use: what it runs, what its clients get during a step, and what must hold after each."""
import contextlib
import enum
import os
import re
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from .. import traffic
from ..booted import verdict
from ..booted.network import GATEWAY
from ..container import DEBIAN_13, Container, packages
from ..manual import images
from ..manual.pages import await_status
from ..manual.site import FLOATING, IDLE, Site, on
from ..receiver import Receiver
from ..system import WORK, Failure, certificate, now, require, sh, until

INTERVAL, WATCHES = 0.05, 3
# The three tries of a probe begin at least so many seconds apart, so a shorter outage must give no finding.
PROBE_SPAN = 9
# A recovery or an incident is sent when the status has been OK for 10 s, and the status is read every 5 s.
MESSAGE_DELAY = 20


class Runner(enum.Enum):
    """Who runs the service behind the floating IP."""
    CLUSTER = "the built-in balancer is a resource"
    SYSTEMD = "the unit runs on both nodes, and the cluster checks it"
    RESOURCE = "the unit is a resource, so a move stops and starts it"


@dataclass(frozen=True)
class Promise:
    """`outage`: for how many seconds requests may fail. `keeps`: "all" connections, "protected" ones, or "none"."""
    outage: float = 0
    keeps: str = "all"


@dataclass(frozen=True)
class Way:
    enter: Callable[["Pair"], None]
    runner: Runner = Runner.CLUSTER
    protocols: tuple[str, ...] = ("tcp",)
    # A connection to port 6443 outlives its node.
    protects: bool = False
    suite: str = DEBIAN_13
    threads: int = 16
    interfaces: int = 1
    # All nodes are active: "segment" or "bgp".
    form: str = ""
    # Before its backup, the site gets files outside the usual directories, and a witness.
    has_belongings: bool = False


class Pair(Site):
    """A way sets the attributes that the later steps need."""

    def __init__(self, way: Way) -> None:
        super().__init__(images.for_a_year(way.suite), way.interfaces)
        self.way, self.suite, self.runner, self.protects = way, way.suite, way.runner, way.protects
        self.node_prefix, self.has_router = "lb", way.interfaces == 1
        self.addresses, self.findings, self.figures = [FLOATING], dict[str, str](), list[str]()
        # The Debian package of a service that is not Buoy's balancer, and the package of Buoy that the nodes run.
        self.service, self.deb = "", self.built("buoy")
        # The resource that a further floating IP is tied to.
        self.balancer_id = "haproxy"
        # Debian's HAProxy was there before, so the operator's scripts call its init script.
        self.reload = "systemctl reload haproxy"
        self.receiver: Receiver | None = None
        self.files: dict[str, str] = {}
        # Operators who come from Pacemaker or from the example keep their commands.
        self.uses_crm = way.runner is Runner.RESOURCE or way.interfaces > 1

    @staticmethod
    def prepare(suite: str) -> None:
        """Fetches the machines' packages, so it must run outside a sandbox."""
        images.for_a_year(suite)
        images.socat(suite)

    @staticmethod
    def built(package: str) -> Path:
        return next(packages().glob(f"{package}_*.deb"))

    def machine(self, number: int, layers: Sequence[Path] = (), bpf: bool = True) -> Container:
        node = super().machine(number, [images.socat(self.suite), *layers], bpf)
        node.write("/etc/systemd/system.conf.d/machine.conf", "[Manager]\nDefaultEnvironment="
                   f"DOTNET_PROCESSOR_COUNT={self.way.threads}\n")
        # The image has nginx's common files, which enable its unit.
        node.file("/etc/systemd/system/multi-user.target.wants/nginx.service").unlink(missing_ok=True)
        return node

    def serve(self) -> None:
        if "api" in self.way.protocols:
            traffic.API_PEM.write_text(certificate("kubernetes"))
        super().serve()

    def write(self, path: str, text: str) -> None:
        """A file of the operator's, on both nodes. A later machine gets it too, unless the cluster sends it."""
        self.files[path] = text
        for node in self.nodes:
            node.write(path, text)

    def install(self, node: Container) -> None:
        shutil.copy(self.deb, node.file("/root/next.deb"))
        on(node, "apt install ./next.deb; status=$?; rm next.deb; exit $status")

    def make_newer_package(self) -> None:
        """This checkout's program, with a version above the installed one."""
        source = self.built(self.deb.name.partition("_")[0])
        version = on(self.nodes[0], f"dpkg-query -Wf '${{Version}}' {source.name.partition('_')[0]}")
        is_release = sh(f"dpkg-deb -f {source} Version").strip() != version.partition("+")[0]
        self.deb = source if is_release else WORK / source.name
        if not is_release:
            sh(f"""cd {WORK}; dpkg-deb -R {source} newer
                sed -i 's/^Version: .*/Version: {version}+1/' newer/DEBIAN/control
                dpkg-deb --root-owner-group -Znone -b newer {self.deb}; rm -r newer""")

    def roles(self) -> tuple[Container, Container]:
        """The active node and the passive one."""
        def only_owner() -> Container | None:
            owners = self.owners()
            return owners[0] if len(owners) == 1 else None

        active = require(30, only_owner, "one node has the floating IP")
        return active, next(node for node in self.nodes if node is not active)

    def serves(self, node: Container) -> bool:
        return node is self.roles()[0]

    def await_ready(self, seconds: float = 60) -> None:
        """What the manual has an operator wait for before the next node's turn."""
        await_status(self.nodes[0], seconds=seconds)
        on(self.nodes[0], f"{IDLE} --timeout=60")
        for node in self.nodes:
            await_status(node)

    @contextlib.contextmanager
    def clients(self, step: str, promise: Promise) -> Iterator[None]:
        """A broken promise is noted, and the year goes on. Times are not judged, because other years run beside it."""
        targets = [f"{protocol}@{address}" for protocol in self.way.protocols for address in self.addresses]
        client = traffic.Client(self.client, targets, INTERVAL)
        client.open(["watch"] * WATCHES)
        if promise.keeps == "protected" and self.protects:
            self.await_protection(WATCHES * len(self.addresses))
        began, time_of_day = now(), time.time()
        yield
        require(promise.outage + 10, lambda: client.unserved() < 0.5 and client.faultless() > 1, "clients are served")
        seen = client.end(10)
        f = verdict.measure(seen, began, lambda protocol: protocol in ("tcp", "api") and self.protects, 0)
        self.figures.append(figures := f"{step}: outage {f.outage:.2f} s, {f.failed} failed, "
                                       f"{f.ended} of {f.connections} ended")
        print(figures, *sorted({why for _, why in seen.failed}))
        broken = {"failed": f.outage > promise.outage if promise.outage else f.failed,
                  "ended": {"all": f.ended, "protected": f.ended_protected, "none": 0}[promise.keeps],
                  # A client that only listens learns nothing of a node that has lost power with Debian's HAProxy.
                  "hanging": promise.keeps != "none" and any(c.why == "hangs" for c in seen.connections),
                  "probe": f.outage < PROBE_SPAN and self.probe_failures(time_of_day),
                  "wrong-bytes": f.wrong_bytes}
        self.findings |= {f"{step}: {name}": figures for name, is_broken in broken.items() if is_broken}

    def add_probe(self) -> None:
        protocol = self.way.protocols[-1]
        scheme = "--insecure https" if protocol in ("api", "h2") else "http"
        on(self.nodes[0], f"buoy probe add {scheme}://{self.addresses[0]}:{traffic.PORTS[protocol]}/")

    def add_recipient(self) -> None:
        """Only on request, because each step must then wait for its messages."""
        if os.environ.get("BUOY_MESSAGES"):
            self.receiver = Receiver(self.servers, GATEWAY)
            on(self.nodes[0], f"buoy alert add {self.receiver.url}")

    def check_messages(self, step: str, is_crash: bool, may_warn: bool) -> None:
        """A crash must be told, and its last message must be OK. Planned work must give none."""
        if not self.receiver:
            return
        time.sleep(MESSAGE_DELAY)
        states = self.receiver.states()
        self.receiver.messages.clear()
        self.figures.append(figures := f"{step}: messages: {' '.join(states) or 'none'}")
        must_end_ok = is_crash or (may_warn and bool(states))
        if states[-1:] != ["OK"] * must_end_ok:
            self.findings[f"{step}: messages"] = figures

    def probe_failures(self, since: float) -> list[str]:
        """What the daemons have logged from that time of day on."""
        logs = [node.attempt(f"journalctl -u buoy --since @{since:.0f}")[1] for node in self.nodes if node.is_on()]
        return re.findall(".*the probe .* fails.*", "".join(logs))

    def await_protection(self, count: int) -> None:
        def protected() -> int:
            metrics = self.roles()[0].shell("buoy metrics")
            return sum(map(int, re.findall(r"(?m)^buoy_protected_connections\S* (\d+)", metrics)))

        require(20, lambda: protected() >= count, "the watches are protected", 0.3)

    def check(self, step: str) -> None:
        """What holds after every step."""
        self.await_ready()
        self.check_owners(step)
        for node in self.nodes:
            if not until(30, lambda: not node.shell("systemctl list-jobs --no-legend").strip(), 0.5):
                raise Failure(f"{node.name} has waiting jobs:\n{node.shell('systemctl list-jobs')}")
            if failed := node.shell("systemctl --failed --no-legend --plain").strip():
                self.findings[f"{step}: failed unit"] = f"{node.name}: {failed}"
                node.shell("systemctl reset-failed")

    def check_owners(self, step: str) -> None:
        active, _ = self.roles()
        for node in self.nodes:
            await_status(node, rf"\AOK: clients are served by {active.name}\b", 10)
            listed = [address for address in self.addresses if f" {address}/" in node.run("ip", "address")]
            if listed != (self.addresses if node is active else []):
                self.findings[f"{step}: listed"] = f"{active.name} is active, and {node.name} lists {listed}"
