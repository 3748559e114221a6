"""Hosts as network namespaces, and switches between them. One process can have sockets on all hosts."""
import contextlib
import itertools
import os
import re
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .sandbox import CLONE_NEWNET, LIBC, checked
from .system import LOGS, run

_tables = itertools.count()


@contextlib.contextmanager
def _coming_back() -> Iterator[None]:
    with open("/proc/thread-self/ns/net") as before:
        try:
            yield
        finally:
            checked(LIBC.setns(before.fileno(), CLONE_NEWNET), "setns")


class Host:
    def __init__(self, name: str) -> None:
        self.name = name
        self._namespace = os.open(os.devnull, os.O_RDONLY)
        self.path = f"/proc/{os.getpid()}/fd/{self._namespace}"
        self.reset_network()

    def reset_network(self) -> None:
        """A new namespace, as after a boot: interfaces, rules and BPF programs are gone."""
        with _coming_back():
            checked(LIBC.unshare(CLONE_NEWNET), "unshare")
            with open("/proc/thread-self/ns/net") as new:
                os.dup2(new.fileno(), self._namespace, inheritable=False)
        # A new namespace inherits some settings from the machine, and addresses must be usable at once.
        self.sysctl("ipv4/conf/all/rp_filter=0", "ipv4/conf/default/rp_filter=0", "ipv4/ip_forward=0",
                    "ipv6/conf/default/accept_dad=0")
        self.ip("link set lo up")

    def join(self, path: str) -> None:
        """From now on it is a namespace that somebody else has made."""
        with open(path) as namespace:
            os.dup2(namespace.fileno(), self._namespace, inheritable=False)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """The calling thread, and what it starts, is on this host's network."""
        with _coming_back():
            checked(LIBC.setns(self._namespace, CLONE_NEWNET), "setns")
            yield

    def run(self, *command: str | Path, text: str = "", check: bool = True) -> str:
        """A program of the lab's own machine, on this host's network."""
        with self.entered():
            return run(command, text, check)

    def spawn(self, *command: str | Path, own_cpu_share: bool = False) -> subprocess.Popen[str]:
        """
        Likewise in the background, with pipes for its input and output. With autogroups (sched(7)) each daemon of a
        booted machine gets as much CPU time as all programs of the runner together, except those with `own_cpu_share`.
        """
        with self.entered(), (LOGS / f"{self.name}.log").open("a") as log:
            return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                                    start_new_session=own_cpu_share)

    def ip(self, *lines: str, check: bool = True) -> None:
        self.run("ip", "-force", "-batch", "-", text="\n".join([*lines, ""]), check=check)

    def tc(self, *lines: str) -> None:
        self.run("tc", "-batch", "-", text="\n".join([*lines, ""]))

    def rules(self, hook: str, *rules: str, kind: str = "filter", priority: int = 0, table: str = "inet test") -> None:
        """Appends nftables rules to the chain of a hook."""
        chain = f"{table} {kind}_{hook}"
        self.run("nft", "-f", "-", text="\n".join([
            f"add table {table}", f"add chain {chain} {{ type {kind} hook {hook} priority {priority}; }}",
            *(f"add rule {chain} {rule}" for rule in rules), ""]))

    def guards(self) -> list[str]:
        """Buoy's nftables sets and tables that act on a floating IP now. A standby has none."""
        return re.findall(r"set (?:guarded|draining|held|forwards) {[^}]*elements.*|table netdev buoy/drain.*",
                          self.run("nft", "list", "ruleset"))

    def sysctl(self, *settings: str) -> None:
        with self.entered():
            for setting in settings:
                name, value = setting.split("=")
                Path("/proc/sys/net", name).write_text(value)

    def forward(self) -> None:
        self.sysctl("ipv4/ip_forward=1", "ipv6/conf/all/forwarding=1")

    def socket(self, address: str, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """A socket of the address's family."""
        with self.entered():
            return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)


class Switch(Host):
    """One segment. Each port has the name of its host."""

    def __init__(self, name: str = "switch") -> None:
        super().__init__(name)
        self.sysctl("ipv6/conf/default/disable_ipv6=1")
        self.ip("link add lan up type bridge")
        self._unplugged: list[str] = []

    def plug(self, host: Host, interface: str, *addresses: str, mac: str = "") -> None:
        """Addresses come with their prefix lengths. A host that has booted again gets its port back."""
        self.ip(f"link delete {host.name}", check=False)
        self.ip(f"link add {host.name} {'down' if host.name in self._unplugged else 'up'} master lan type veth "
                f"peer name {interface} {mac and 'address ' + mac} netns {host.path}")
        host.ip(*(f"address add {a} {'' if ':' in a else 'brd +'} dev {interface}" for a in addresses),
                f"link set {interface} up")

    @contextlib.contextmanager
    def unplugged(self, host: Host) -> Iterator[None]:
        self._unplugged.append(host.name)
        self.ip(f"link set {host.name} down", check=False)
        yield
        self._unplugged.remove(host.name)
        if host.name not in self._unplugged:
            self.ip(f"link set {host.name} up", check=False)

    @contextlib.contextmanager
    def dropping(self, *matches: str) -> Iterator[None]:
        """Loses the frames that one of the nftables expressions matches. Every port keeps its carrier."""
        table = f"bridge t{next(_tables)}"
        self.rules("forward", *(f"{match} drop" for match in matches), table=table)
        yield
        self.run("nft", f"delete table {table}")

    def blocked(self, host: Host) -> contextlib.AbstractContextManager[None]:
        return self.dropping(f"iifname {host.name}", f"oifname {host.name}")
