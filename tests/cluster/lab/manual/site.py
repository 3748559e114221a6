"""The example's network with machines that have Buoy's packages in /root, and the manual's two ways to a cluster."""
import contextlib
import os
import re
import shutil
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .. import traffic
from ..booted.network import GATEWAY, Network
from ..container import Container, packages
from ..known import Broken
from ..machine import Machine
from ..stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, Stack
from ..system import PROGRAM, REPOSITORY, Failure, require

EXAMPLE, FLOATING, SERVERS = REPOSITORY / "examples/seed", "192.168.4.20", [f"192.168.4.2{i}" for i in "123"]
INSTALL, UNPACK = "apt install ./buoy_*.deb", "tar -xf buoy-*-linux-*.tar.gz --strip-components=1"
IDLE, HEALTH, WATCHES = "crm_resource --wait", f"http://{FLOATING}:8404/health", 10


def on(machines: Machine | Sequence[Machine], *commands: str) -> str:
    """Each command on all machines, before the next one. Returns the last output."""
    for command in commands:
        for machine in [machines] if isinstance(machines, Machine) else machines:
            print(f"{machine.name}# {command}")
            output = machine.shell(command, 300)
    return output


def shows(machine: Machine, command: str, text: str) -> None:
    """Whatever the exit status."""
    if text not in (output := machine.attempt(command)[1]):
        raise Failure(f"{machine.name}: {command}: expected '{text}' in:\n{output}")


def wait(machine: Machine, command: str, seconds: float = 60) -> None:
    require(seconds, lambda: machine.attempt(command)[0] == 0, f"{machine.name}: {command}", 0.3)


def boot(*machines: Machine) -> None:
    for machine in machines:
        machine.power_on()
    for machine in machines:
        wait(machine, "systemctl is-system-running | grep -E 'running|degraded'", 120)


def invite(member: Machine, command: str, newcomer: Machine) -> str:
    """The command prints `buoy join …` and waits for it. Returns its output."""
    member.write("/root/invitation", "")
    with ThreadPoolExecutor() as pool:
        inviting, output = pool.submit(on, member, f"{command} >invitation 2>&1"), member.file("/root/invitation")
        on(newcomer, require(60, lambda: re.findall("(buoy join .*)\n", output.read_text()), "an invitation")[0])
        inviting.result()
    return output.read_text()


def _downloads() -> list[Path]:
    """BUOY_RELEASE names a directory of packaging/release.sh, which also has files for the other architecture."""
    directory = Path(os.environ.get("BUOY_RELEASE") or packages())
    foreign = "arm64|aarch64" if os.uname().machine == "x86_64" else "amd64|x86_64|x64"
    files = [*directory.glob("*.deb"), *directory.glob("*.tar.gz")]
    return [file for file in files if not re.search(foreign, file.name)]


class Site(Network):
    def __init__(self, image: Path, interfaces: int = 1) -> None:
        super().__init__(interfaces)
        self.image, self.nodes, self.has_router = image, list[Container](), False

    def add(self, count: int, booted: bool = True) -> list[Container]:
        return self._add([len(self.nodes) + 1 + i for i in range(count)], booted)

    def replace(self, dead: Container, number: int) -> Container:
        """A machine with a fresh disk. Its number gives its name and address."""
        dead.cut_power()
        self.nodes.remove(dead)
        return self._add([number], booted=True)[0]

    def _add(self, numbers: Sequence[int], booted: bool) -> list[Container]:
        added = [self.machine(number, [self.image]) for number in numbers]
        self.nodes += added
        for node in added:
            with node.file("/etc/network/interfaces").open("a") as interfaces:
                interfaces.write(f" gateway {GATEWAY}\n" * self.has_router)
            for file in _downloads():
                shutil.copy(file, node.file("/root"))
        boot(*added * booted)
        return added

    def serve(self) -> None:
        traffic.serve(self.servers, *SERVERS)
        self.servers.spawn(PROGRAM, "lab", "dns", f"{GATEWAY}:53", *(f"kube-mast0{a[-1]}={a}" for a in SERVERS))

    def with_example(self, install: str = INSTALL) -> None:
        """The example's three files on a pair."""
        self.serve()
        first, second = self.nodes or self.add(2)
        on(self.nodes, install)
        on(first, "corosync-keygen")
        shutil.copy(first.file(AUTHKEY), second.file(AUTHKEY))
        for node in self.nodes:
            for path in COROSYNC_CONF, HAPROXY_CFG, "/root/cluster.crm":
                node.write(path, (EXAMPLE / Path(path).name).read_text())
        on(self.nodes, "systemctl enable --now buoy")
        on(first, "crm configure < cluster.crm")

    def with_init(self, command: str = f"buoy init --address {FLOATING}", install: str = INSTALL) -> str:
        """A pair without files. Returns what `buoy init` has printed."""
        on(self.add(2), install)
        return invite(self.nodes[0], command, self.nodes[1])

    def responds(self, target: str = FLOATING) -> bool:
        """To a URL, or at an address with the example's service."""
        if "/" in target:
            return self.client.run("curl", "-sm2", "--noproxy", "*", "-o/dev/null", "-w%{http_code}", target,
                                   check=False) == "200"
        with contextlib.suppress(OSError), self.client.socket(target) as connection:
            connection.settimeout(2)
            connection.connect((target, traffic.PORTS["tcp"]))
            connection.sendall(b"echo 0\n?")
            return connection.recv(1) == b"?"
        return False

    def await_response(self, target: str = FLOATING, seconds: float = 30) -> None:
        require(seconds, lambda: self.responds(target), f"{target} responds")

    def owners(self) -> list[Container]:
        return [node for node in self.nodes if node.is_on() and f" {FLOATING}/" in node.run("ip", "address")]

    def settle(self, target: str = FLOATING) -> Container:
        """All nodes are online and idle, and one serves. Returns that one."""
        Stack().await_members(self.nodes, 60)
        self.await_response(target)
        self.nodes[0].shell(f"{IDLE} --timeout=30")
        require(10, lambda: len(self.owners()) == 1, "one node has the floating IP")
        return self.owners()[0]

    @contextlib.contextmanager
    def load(self, target: str = f"tcp@{FLOATING}", watches: int = WATCHES, ended: int = 0) -> Iterator[None]:
        """Meanwhile no request may fail, and exactly so many watches must be closed."""
        client = traffic.Client(self.client, [target])
        client.open(["watch"] * watches)
        yield
        seen = client.end(5)
        reasons = [connection.why for connection in seen.connections if connection.why]
        print(figures := f"{len(seen.served[target])} served; failed: {seen.failed}; watches ended: {reasons}")
        checks = {"failed": seen.failed or not seen.served[target], "ended": len(reasons) != ended,
                  "hanging": "hangs" in reasons, "wrong-bytes": "WrongBytes" in figures}
        if broken := {promise: figures for promise, is_broken in checks.items() if is_broken}:
            raise Broken(broken)
