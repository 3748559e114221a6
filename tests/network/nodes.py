"""A pair of nodes with real daemons, driven as an operator would."""
import csv
import os
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Protocol

from hosts import Failure, Host, require, run
from sites import Network

WORK = Path("/run/network")
COROSYNC = """\
totem {
  version: 2
  cluster_name: network
  token: 3000
  crypto_cipher: none
  crypto_hash: none
}
nodelist {
  node {
    ring0_addr: 192.168.4.11
    name: n1
    nodeid: 1
  }
  node {
    ring0_addr: 192.168.4.12
    name: n2
    nodeid: 2
  }
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
"""
RESOURCES = """\
property stonith-enabled=no no-quorum-policy=ignore
rsc_defaults resource-stickiness=100
primitive vip IPaddr2 params ip={ip} cidr_netmask={prefix} nic=eth0 {parameters} op monitor interval=10
primitive lb ocf:heartbeat:haproxy op monitor interval=10
colocation together inf: vip lb
order first inf: vip lb
commit
"""
HAPROXY = """\
global
  stats socket /run/haproxy/admin.sock level admin
  maxconn 2000
defaults
  mode tcp
  timeout connect 10s
  timeout client 1h
  timeout server 1h
"""
# The node's own /etc, /run and /var. The shell stays as process 1 and reaps orphans.
BOOT = """\
set -e
mount -t overlay overlay -o "lowerdir=/etc,upperdir=$1/etc,workdir=$1/overlay" /etc
mount --bind "$3" "$1/run/buoy-program/buoy"
mount --rbind "$1/run" /run
mount -t sysfs sysfs /sys
mount -t bpf bpf /sys/fs/bpf
mount -t tmpfs -o mode=755 lib /var/lib
mount -t tmpfs -o mode=755 log /var/log
[ ! -S /dev/log ] || mount --bind /dev/null /dev/log
mkdir /var/lib/haproxy /var/log/corosync
hostname "$2"
touch /run/booted
while :; do sleep 600 & wait; done
"""
PROGRAM = "/run/buoy-program/buoy"


class Switch(Protocol):
    def plug(self, host: Host, number: int, interface: str) -> str:
        """Connects a host, and returns its address."""


class Node(Host):
    def __init__(self, network: Switch, number: int, interface: str) -> None:
        super().__init__(f"n{number}")
        self.address = network.plug(self, 10 + number, interface)
        self.root = Path(tempfile.mkdtemp(dir=WORK))
        self.splice: str | None = None  # BUOY_SPLICE
        self.daemon: subprocess.Popen[bytes] | None = None
        for directory in "etc/corosync", "etc/haproxy", "overlay", "run/haproxy", "run/buoy-program":
            (self.root / directory).mkdir(parents=True)
        (self.root / PROGRAM[1:]).touch()

    def write(self, path: str, content: bytes) -> None:
        """A file below /etc, before the boot."""
        (self.root / path[1:]).write_bytes(content)

    def boot(self) -> None:
        with self.entered():
            self._machine = subprocess.Popen(
                ["unshare", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc",
                 "bash", "-c", BOOT, "boot", self.root, self.name, os.environ["BUOY"]])
        require(20, (self.root / "run/booted").exists, f"{self.name} boots")
        self._init = Path(f"/proc/{self._machine.pid}/task/{self._machine.pid}/children").read_text().strip()

    def _inside(self, *command: str) -> list[str]:
        return ["nsenter", "-t", self._init, "-m", "-n", "-u", "-i", "-p", "env", "-i", "HOME=/run",
                "PATH=/usr/sbin:/usr/bin:/sbin:/bin", *command]

    def buoy(self, *words: str, text: str = "", check: bool = True) -> str:
        return run(self._inside(PROGRAM, *words), text, check)

    def start_daemon(self) -> None:
        variables = [f"BUOY_SPLICE={self.splice}"] if self.splice else []
        with (WORK / f"{self.name}.log").open("a") as log:
            self.daemon = subprocess.Popen(
                self._inside(*variables, "sh", "-c", f"echo $$ >/run/daemon.pid; exec {PROGRAM} cluster"),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def signal(self, name: str, pid: str) -> None:
        """The PID is one of the node's own namespace."""
        run(self._inside("sh", "-c", f"kill -{name} {int(pid)}"))

    def stop_daemon(self, signal: str = "TERM") -> None:
        daemon = self.daemon
        assert daemon
        self.signal(signal, (self.root / "run/daemon.pid").read_text())
        require(40, lambda: daemon.poll() is not None, f"the daemon of {self.name} exits")
        self.daemon = None

    def halt(self) -> None:
        self._machine.kill()
        self.daemon = None

    def runtime(self, command: str) -> str:
        """The response of the balancer's runtime API; empty where no balancer listens."""
        with socket.socket(socket.AF_UNIX) as api:
            api.settimeout(10)
            try:
                api.connect(str(self.root / "run/haproxy/admin.sock"))
                api.sendall(command.encode() + b"\n")
                return api.makefile().read()
            except OSError:
                return ""

    def balancer_pid(self) -> str | None:
        found = re.search(r"^Pid: (\d+)", self.runtime("show info"), re.MULTILINE)
        return found[1] if found else None

    def stat(self, proxy: str, server: str, column: str) -> str | None:
        rows = csv.DictReader(self.runtime("show stat").splitlines())
        return next((row[column] for row in rows if (row["# pxname"], row["svname"]) == (proxy, server)), None)


class Cluster:
    def __init__(self, network: Network, splice: str | None, interface: str = "eth0") -> None:
        self.network = network
        self.nodes = [Node(network, number, interface) for number in (1, 2)]
        for node in self.nodes:
            node.splice = splice

    def listen(self, name: str, port: int, server: str, *lines: str, options: str = "") -> str:
        """A section of haproxy.cfg."""
        return "\n  ".join([f"listen {name}", f"bind {'::' if self.network.ipv6 else ''}:{port}", *lines,
                            f"server s {server} {options}\n"])

    def start(self, sections: Sequence[str], parameters: str = "") -> None:
        """Starts both nodes with these sections of haproxy.cfg, and these further parameters of IPaddr2."""
        self._sections = sections
        for node in self.nodes:
            self._configure(node)
        self.boot(RESOURCES.format(ip=self.network.floating, prefix=self.network.prefix, parameters=parameters))

    def _configure(self, node: Node) -> None:
        node.write("/etc/corosync/corosync.conf", COROSYNC.encode())
        node.write("/etc/haproxy/haproxy.cfg", "".join([HAPROXY, *self._sections]).encode())

    def replace_dead(self) -> None:
        """A new machine takes the place of a dead node. Nothing is protected while a node is alone."""
        for index, dead in enumerate(self.nodes):
            if not dead.daemon:
                node = self.nodes[index] = Node(self.network, index + 1, "eth0")
                node.splice = dead.splice
                self._configure(node)
                node.boot()
                node.start_daemon()
                self._await_rest()

    def boot(self, resources: str) -> None:
        for node in self.nodes:
            node.boot()
            node.start_daemon()
        self.await_both()
        self.crm("configure", text=resources)
        self.await_active()
        # The nodes exchange what they can do once a second, and no command shows the end of that.
        time.sleep(1.5)

    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.daemon]

    def crm(self, *words: str, text: str = "") -> str:
        return self.running()[0].buoy("crm", *words, text=text)

    def status(self) -> str:
        return "".join(node.buoy("crm", "status", check=False) for node in self.running()[:1])

    def await_both(self) -> None:
        require(40, lambda: all("Online: [ n1 n2 ]" in node.buoy("crm", "status", check=False) for node in self.nodes),
                "both nodes are online")

    def await_active(self, wanted: Node | None = None) -> Node:
        """Waits until one node runs the floating IP and the balancer."""
        found: list[Node] = []

        def look() -> bool:
            places = re.findall(r"\):\s+Started (n\d)", self.status())
            found[:] = [node for node in self.running()
                        if places == [node.name] * 2 and wanted in (None, node) and node.balancer_pid()]
            return bool(found)

        require(40, look, f"{wanted.name if wanted else 'a node'} is active")
        return found[0]

    def other(self, node: Node) -> Node:
        return self.nodes[1 - self.nodes.index(node)]

    def protected(self) -> tuple[int, int]:
        """How many connections are protected, and how many are open."""
        found = re.search(rf"{re.escape(self.network.floating)}\s.*\s(\d+) of (\d+)$", self.status(), re.MULTILINE)
        return (int(found[1]), int(found[2])) if found else (0, 0)

    def reasons(self) -> str:
        """What status says about the unprotected connections."""
        found = re.search(r"\d+ of \d+\n((?:[ \t]+\S.*\n)*)", self.status().partition("Protected Connections:")[2])
        return found[1] if found else ""

    def move(self) -> None:
        target = self.other(self.await_active())
        self.crm("resource", "move", "vip", target.name)
        self.await_active(target)
        self.crm("resource", "clear", "vip")

    def reload(self) -> None:
        node = self.await_active()
        before = node.balancer_pid()
        node.buoy("crm", "resource", "reload", "lb")
        require(30, lambda: node.balancer_pid() not in (None, before), "a new balancer runs")

    def failover(self) -> None:
        """The active node loses its power."""
        node = self.await_active()
        self.network.unplug(node)
        node.halt()
        self.await_active(self.other(node))

    def kill_balancer(self) -> None:
        node = self.await_active()
        if not (before := node.balancer_pid()):
            raise Failure("the balancer does not report its PID")
        node.signal("KILL", before)
        require(40, lambda: (now := self.await_active()) is not node or now.balancer_pid() != before,
                "a new balancer runs")

    def kill_daemon(self) -> None:
        """The daemon crashes and is started again, as by systemd."""
        node = self.await_active()
        node.stop_daemon("KILL")
        time.sleep(0.3)
        node.start_daemon()
        self._await_rest()

    def restart_in_maintenance(self) -> None:
        node = self.await_active()
        self.crm("-w", "configure", "property", "maintenance-mode=true")
        node.stop_daemon()
        node.start_daemon()
        self._await_rest()
        self.crm("-w", "configure", "property", "maintenance-mode=false")
        self._await_rest()

    def _await_rest(self) -> None:
        self.await_both()
        self.running()[0].buoy("crm_resource", "--wait")
        self.await_active()
