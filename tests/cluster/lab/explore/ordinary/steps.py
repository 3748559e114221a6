"""An operator's steps on a pair. Each waits for events, and never for what the clients are then asked about."""
import contextlib
import select
import socket
import time
from collections.abc import Callable, Iterator

from ...machine import Machine
from ...pair import call
from ...stack import Rival, Stack, runtime, statistics
from ...system import each, require, until
from ..install import install
from ..site import Site
from ..situation import Situation
from . import files
from .plan import BY_FILE, Intent, Plan
from .servers import Servers

LIMIT = 60
# Seconds in which a balancer follows a reload.
FOLLOWING = 6


class Operator:
    """`first` is what the nodes begin with, and `stack` what an upgrade installs."""

    def __init__(self, plan: Plan, first: Stack, stack: Stack) -> None:
        self.name, self.stack, self.is_rival, self.intent = plan.site, stack, isinstance(stack, Rival), Intent()
        situation = Situation(files="example" if plan.site == "example" else "init")
        self.site = site = Site(situation, first, serves=False)
        self.servers = Servers(site.servers, files.PORTS[plan.site], site.floating[0])
        self.resting: Machine | None = None
        self.written: set[str] = set()
        self.finish_requests: Callable[[], object] = self.servers.release
        self.afterwards = contextlib.ExitStack()
        site.client.ip(f"address add {files.GUEST}/24 dev eth0")
        install(site, files.render(plan.site, self.intent.files))
        self._await_owner()
        self._await_standby()

    @property
    def passive(self) -> Machine:
        return self.site.next_to(self.active)

    @contextlib.contextmanager
    def step(self, step: str) -> Iterator[None]:
        """Clients are asked within it. What the step has broken is repaired at its end."""
        name, _, way = step.partition(" ")
        with self.afterwards:
            self._change(name, way) if way else getattr(self, name)()
            self._await_owner()
            yield

    def move(self) -> None:
        self._await_standby()
        if self.is_rival:
            self.standby()
            self._await_standby()
            return
        self.active.shell(f"crm -w resource move {self.site.movable} {self.passive.name}")
        self._await_owner(self.passive)
        self.active.shell(f"crm -w resource clear {self.site.movable}")

    def standby(self) -> None:
        """The node stays out of service until a step needs it."""
        self._await_standby()
        self._rest()

    def reboot_active(self) -> None:
        self._await_standby()
        self.active.shut_down()
        self._await_owner(self.passive)
        self._await_standby()

    def reboot_passive(self) -> None:
        self.passive.shut_down()
        self._await_standby()

    def upgrade(self) -> None:
        for node in (successor := self.passive), self.active:
            self._await_standby()
            if not self.is_rival:
                node.write("/usr/bin/buoy", self.stack.program.read_bytes(), 0o755)
            node.shell(f"systemctl stop {self.stack.unit}" + "; systemctl restart haproxy" * self.is_rival)
            self._await_owner(None if node is successor else successor)
            node.shell(f"systemctl start {self.stack.unit}")
        self._await_standby()

    def crash(self) -> None:
        self._await_standby()
        # The other node learns of a connection up to 15 ms after it opens. Before that, chance decides in each version.
        time.sleep(0.2)
        self.active.cut_power()
        self._await_owner(self.passive)
        self.afterwards.callback(self._await_standby)

    def touch(self) -> None:
        """A tool copies the same files again."""
        self._write(*files.render(self.name, self.intent.files))
        self.intent.doubtful |= self.written | ({"maintenance"} if "server" in self.written else set())

    def deploy(self) -> None:
        """Each server in turn is taken out, finishes its requests, restarts, and is put back."""
        if self.intent.is_first_dead:
            self.dead_server()
        for server in "first", "second":
            self._command(f"set server {files.BACKENDS[self.name]}/{server} state drain")
            self.finish_requests()
            self._command(f"set server {files.BACKENDS[self.name]}/{server} state maint")
            self.servers.stop(server)
            self.servers.start(server)
            self._command(f"set server {files.BACKENDS[self.name]}/{server} state ready")
        self.intent.commands["maintenance"] = 0

    def dead_server(self) -> None:
        """The first server dies, or returns."""
        self.intent.is_first_dead ^= True
        (self.servers.stop if self.intent.is_first_dead else self.servers.start)("first")

    def servers_lost(self) -> None:
        """The active node can open no connection to a server. The operator sees that, and moves the floating IP."""
        self._await_standby()
        node = self.active
        node.rules("output", f"tcp dport {self.servers.port} tcp flags == syn reject with tcp reset", table="ip lost")
        require(LIMIT, lambda: not any(state.startswith("UP") for state in self._states(node)), "no server is up")
        self._rest()
        self.afterwards.callback(self._await_standby)
        self.afterwards.callback(node.run, "nft", "delete table ip lost")

    def own_server(self) -> None:
        """A deployment takes out the server on the passive node's loopback."""
        self._await_standby()
        runtime(self.passive, "disable server own/local")
        self.afterwards.callback(runtime, self.passive, "enable server own/local")

    def _change(self, subject: str, way: str) -> None:
        self.intent.change(subject, way)
        if way in BY_FILE:
            self.written.clear()
            self._load(files.PATHS[subject], applies=way == "apply" and not self.is_rival)
        else:
            if way == "both":
                self.written.add(subject)
                self._write(files.PATHS[subject])
            self._command(*files.commands(self.name, subject, self.intent.value(subject)))
        if way == "reboots":
            self.reboot_passive()
            self.reboot_active()

    def _write(self, *paths: str, only_active: bool = False) -> None:
        for node in [self.active] if only_active else self.site.nodes:
            for path in paths:
                node.write(path, files.render(self.name, self.intent.files)[path])

    def _command(self, *lines: str) -> None:
        """Two HAProxy processes must each be told."""
        for node in self.site.nodes if self.is_rival else [self.active]:
            for line in lines:
                runtime(node, line)

    def _load(self, path: str, applies: bool) -> None:
        with self._idle_client(self.active) as here, self._idle_client(self.passive) as there:
            self._write(path, only_active=applies)
            for node in self.site.nodes if self.is_rival else [self.active]:
                node.shell("buoy apply --yes" if applies else self.stack.reload)
            # A balancer that never stops is a finding, which the clients will show.
            for idle, seconds in (here, FOLLOWING), (there, FOLLOWING):
                select.select([idle], [], [], seconds)

    @staticmethod
    def _idle_client(node: Machine) -> socket.socket:
        """It becomes readable at the soft stop of the node's balancer, or at once if there is none."""
        idle = node.socket("127.0.0.1")
        idle.settimeout(LIMIT)
        with contextlib.suppress(ConnectionError):
            idle.connect(("127.0.0.1", files.OWN_PORT))
            idle.sendall(b"GET / HTTP/1.1\r\nhost: site\r\n\r\n")
            idle.recv(4096)
        return idle

    def _rest(self) -> None:
        self.resting = self.active
        self.active.shell("systemctl stop keepalived" if self.is_rival else "crm -w node standby")
        self._await_owner(self.passive)

    def _states(self, node: Machine) -> list[str]:
        """Of the first and the second server; none where no balancer responds."""
        with contextlib.suppress(OSError, KeyError):
            rows = statistics(node)
            return [rows[files.BACKENDS[self.name], server]["status"] for server in ("first", "second")]
        return []

    def _has_checked(self, node: Machine) -> bool:
        return self._states(node) in (["MAINT", "UP"], ["DOWN" if self.intent.is_first_dead else "UP", "UP"])

    def _await_owner(self, wanted: Machine | None = None) -> None:
        def owner() -> Machine | None:
            owners = self.site.owners()
            return owners[0] if len(owners) == 1 and wanted in (None, *owners) else None

        self.active: Machine = require(LIMIT, owner, f"{wanted.name if wanted else 'one node'} has the floating IP", 0)
        require(LIMIT, lambda: self._has_checked(self.active), "the active node has checked its servers", 0.05)
        until(3, lambda: not self._states(self.passive) or self._has_checked(self.passive), 0.05)

    def _await_standby(self) -> None:
        """As the manual asks before each procedure."""
        each(Machine.power_on, self.site.nodes)
        if self.resting and self.is_rival:
            self.resting.shell("systemctl start keepalived")
        elif self.resting:
            self.active.shell(f"crm node online {self.resting.name}")
        self.resting = None
        require(LIMIT, lambda: self._has_checked(self.passive), "the passive node has checked its servers", 0.1)
        if not self.is_rival:
            require(LIMIT, lambda: all(map(self._expects_takeover, self.site.nodes)), "a failover would work", 0.1)

    def _expects_takeover(self, node: Machine) -> bool:
        with contextlib.suppress(OSError):
            takeovers = call(node, "membership").get("Takeovers", [])
            return any(t["Node"] == self.passive.name and not t.get("Obstacle") for t in takeovers)
        return False
