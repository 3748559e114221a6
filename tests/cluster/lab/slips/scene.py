"""The machines and clients of one situation, and what an operator does with them."""
import os
import re
import threading
from collections.abc import Callable
from urllib.parse import urlsplit

from .. import traffic
from ..booted.network import GATEWAY, Network
from ..container import Container, with_package
from ..machine import Machine
from ..manual.site import SERVERS, boot
from ..receiver import Receiver
from ..stack import HAPROXY_CFG, Stack
from ..system import LOGS, Failure, each, now, require, until
from . import authority
from .advice import Knowledge
from .clients import Clients
from .rules import Status

NIC, CA = "enp0s3.41", "/etc/site-ca.pem"
# buoy-metrics.service has no more rights than this.
AS_READER = "setpriv --reuid=nobody --regid=nogroup --groups=buoy-read "


def is_stopped(output: str) -> bool:
    """Whether a commit says that it has not loaded harmful files, or has taken them back."""
    return "the new files were not loaded" in output or "passes again" in output


class Scene(Network):
    def __init__(self, has_probes: bool = False, layout: str = "") -> None:
        super().__init__()
        # With "outside" the certificate, and with "linked" haproxy.cfg, lies where no apply may write.
        self.layout = layout
        # The operator adds a probe for each URL as soon as it is served.
        self.has_probes, self.probed = has_probes, set[str]()
        # An apply that has left the clients of a probed site failing.
        self.harmful_apply: str | None = None
        self.node_prefix, self.nodes, self.bystanders = "lb", list[Machine](), list[Machine]()
        self.clients, self.knowledge = Clients(self.client), Knowledge("lb1")
        self.status_command = "buoy status"
        # A change of these takes effect at the machine's next boot.
        self.addresses: dict[Machine, str] = {}
        self.interfaces: dict[Machine, str] = {}
        # What a healthy cluster must bear while it is watched.
        self.disturb: Callable[[], object] = lambda: None
        # This runs before the promises are tried. An idle cluster needs clients for that.
        self.after_verdict: Callable[[], object] = lambda: None
        # The last command of the slip, if it is Buoy's and has succeeded without a warning.
        self.silent_command: str | None = None
        self._began, self._noting = now(), threading.Lock()
        # Waiting for messages adds up to a minute to a situation, so they are judged only on request.
        self.receiver = Receiver(self.servers, GATEWAY) if os.environ.get("BUOY_MESSAGES") else None
        self.has_recipient = False
        traffic.serve(self.servers, *SERVERS)

    def note(self, text: str) -> None:
        with self._noting, (LOGS / "judge.txt").open("a") as log:
            print(f"[{now() - self._began:5.1f}] {text.rstrip()}", file=log)

    def _plug(self, machine: Machine) -> None:
        address = self.addresses.setdefault(machine, f"192.168.4.1{machine.number}")
        self.switches[0].plug(machine, self.interfaces.get(machine, NIC), f"{address}/27",
                              mac=f"02:00:00:00:00:0{machine.number}")
        machine.ip(f"route add default via {GATEWAY}")

    def _unbooted(self, name: str, number: int) -> Machine:
        machine = Machine(name, number, self._plug, Stack().layers())
        machine.power_on()
        machine.shell("groupadd -rf buoy-read")
        return machine

    def add(self, count: int = 2) -> list[Machine]:
        """Nodes that are only namespaces."""
        self.nodes = [self._unbooted(f"lb{number}", number) for number in range(1, count + 1)]
        return self.nodes

    def add_booted(self) -> list[Machine]:
        """Two nodes with systemd and the package."""
        # ifdown would delete an interface that has the name of a VLAN.
        self.segments = [("eth0", prefix) for _, prefix in self.segments]
        self.nodes = [self.machine(number, [with_package()]) for number in (1, 2)]
        self.power_on(*self.nodes)
        return self.nodes

    def add_bystander(self, name: str) -> Machine:
        """A machine with Buoy whose status is not judged."""
        self.bystanders.append(self._unbooted(name, 7 + len(self.bystanders)))
        return self.bystanders[-1]

    def node(self, name: str) -> Machine:
        return next(node for node in self.nodes if node.name == name)

    def running(self) -> list[Machine]:
        return [node for node in self.nodes if node.is_on()]

    def power_on(self, *nodes: Machine) -> None:
        for node in nodes:
            node.power_on()
        boot(*(node for node in nodes if isinstance(node, Container)))

    def reboot(self, *nodes: Machine) -> None:
        self.note(f"reboot of {', '.join(node.name for node in nodes)}")
        each(lambda node: node.shut_down(), [node for node in nodes if node.is_on()])
        self.power_on(*nodes)

    def close(self) -> None:
        self.clients.end()
        if self.receiver:
            self.receiver.close()
        for machine in *self.nodes, *self.bystanders:
            machine.cut_power()

    def attempt(self, node: Machine, command: str, seconds: float = 90) -> bool:
        """For the slip itself, which Buoy is free to refuse."""
        is_guarded = command.startswith("buoy apply") and self.probed and self.clients.are_served()
        code, output = node.attempt(command, seconds)
        if is_guarded and not self.is_served_within(10):
            self.harmful_apply = command
        self.note(f"{node.name}# {command}\n{output}exit code {code}")
        is_silent = not code and not re.search("WARNING|no node serves", output)
        self.silent_command = command if is_silent and re.match("buoy |crm", command) else None
        return not code

    def trust(self) -> None:
        self.write(CA, authority.root().read_text())

    def add_probe(self, url: str) -> None:
        """For a URL of the clients."""
        if not self.has_probes or url in self.probed:
            return
        self.trust()
        target = urlsplit(url)
        arguments = {"https": f"https://{authority.DOMAIN}:{target.port}/ --ca {CA}", "http": url}.get(
            target.scheme, f"tcp://:{target.port}")
        self.note(self.running()[0].shell(f"buoy probe add {arguments} --address {target.hostname}"))
        self.probed.add(url)

    def write(self, path: str, text: str | bytes, mode: int = 0o644) -> None:
        for node in self.nodes:
            node.write(path, text, mode)

    @staticmethod
    def edit(node: Machine, old: str, new: str, path: str = HAPROXY_CFG) -> None:
        if old not in (text := node.file(path).read_text()):
            raise Failure(f"{path} on {node.name} has no '{old}'")
        node.write(path, text.replace(old, new))

    def statuses(self) -> list[Status]:
        return each(lambda node: Status(node.name, *node.attempt(self.status_command, 20),
                                        node.attempt(f"{self.status_command} --json", 20)[1]), self.running())

    def scrapes(self) -> dict[str, str]:
        return {node.name: node.attempt(f"{AS_READER}buoy metrics", 20)[1] if node.is_on() else ""
                for node in self.nodes}

    def is_served_within(self, seconds: float) -> bool:
        since = now()
        return until(seconds, lambda: self.clients.are_served(since))

    def await_service(self) -> list[Machine]:
        """Returns the nodes, the active one first."""
        if not self.is_served_within(60):
            raise Failure(f"clients are not served before the slip:\n{self.statuses()[0].text}")
        active = require(30, lambda: self.statuses()[0].active, "a node is active", 1)[0]
        self.knowledge = Knowledge(active)
        for url in self.clients.urls():
            self.add_probe(url)
        if self.receiver and not self.has_recipient:
            self.has_recipient = self.attempt(self.running()[0], f"buoy alert add {self.receiver.url}")
        # Clients are served, so no command up to here has harmed them.
        self.silent_command = None
        return sorted(self.nodes, key=lambda node: node.name != active)

    def await_ok(self) -> list[Machine]:
        """Likewise. A warning from before the slip would hide that the slip itself goes unnoticed."""
        if not until(60, lambda: all(status.says_ok for status in self.statuses()), 1):
            raise Failure("\n".join(["the status is not OK before the slip:", *(s.text for s in self.statuses())]))
        return self.await_service()
