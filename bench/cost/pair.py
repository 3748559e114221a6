"""The costs of a pair that only serves. All pairs run at the same time, and the rival is HAProxy with keepalived."""
import os
import time
from collections.abc import Callable
from ctypes import c_int64
from pathlib import Path

from lab import stack
from lab.machine import Machine
from lab.sandbox import LIBC, checked
from lab.scale import load
from lab.scale.site import BESIDE, SERVER_PORT, SERVERS, TCP, Cluster, Site, cpu_seconds, own_megabytes
from lab.system import Failure, sh

from .results import RIVAL, Row, Setup, Values

CONFIG_DIRECTORY, STATE = Path(stack.HAPROXY_CFG).parent, "/var/lib/buoy"
# Linux's default for vm.dirty_expire_centisecs, in seconds.
WRITEBACK = 30


def pairs(programs: dict[str, Path], extend: Callable[[Machine], str] = lambda _: "",
          has_rival: bool = True) -> dict[str, Cluster]:
    site = Site()
    clusters = {name: Cluster(site, stack.Stack(path), settings="protection=off", extend=extend)
                for name, path in programs.items()}
    if has_rival:
        clusters[RIVAL] = Cluster(site, stack.Keepalived(), settings="version 3\nadvert_int 0.1", extend=extend)
    return clusters


def percents(nodes: dict[str, list[Machine]], rounds: int) -> Values:
    """All are counted in the same ten seconds, which is the period of the slowest surveys."""
    # Threads that only the start has needed end after 20 s.
    time.sleep(20)
    found: Values = {name: [] for name in nodes}
    for _ in range(min(rounds, 3)):
        before = {name: cpu_seconds(own, with_scripts=True) for name, own in nodes.items()}
        time.sleep(10)
        for name, own in nodes.items():
            found[name].append(10 * (cpu_seconds(own, with_scripts=True) - before[name]))
    return found


def rest(setup: Setup) -> list[Row]:
    clusters = pairs(setup.programs)
    for cluster in clusters.values():
        cluster.active.enable("others", "for _ in $(seq 600); do sleep 3600 & done; wait")
    found = percents({name: [cluster.active] for name, cluster in clusters.items()}, setup.rounds)
    title = "a node at rest beside 600 processes"
    memory: Values = {name: [own_megabytes(cluster.active)] for name, cluster in clusters.items()}
    return [Row(f"{title}, % of a core", found), Row(f"{title}, its own MB", memory)]


def site(setup: Setup) -> list[Row]:
    def extend(node: Machine) -> str:
        servers = "".join(f"  server s{n} {SERVERS[n % len(SERVERS)]}:{SERVER_PORT} check\n" for n in range(10))
        for n in range(200):
            node.write(f"{CONFIG_DIRECTORY}/certs/{n}.pem", (setup.directory / "site.pem").read_text())
        return (f"frontend site\n  mode http\n  bind :{BESIDE}\n  bind :443 ssl crt {CONFIG_DIRECTORY}/certs\n"
                "  use_backend b%[rand(50)]\n" + "".join(f"backend b{n}\n  mode http\n{servers}" for n in range(50)))

    clusters = pairs(setup.programs, extend)
    clients = {name: cluster.request(load.Traffic(BESIDE, 100, keeps_alive=True)) for name, cluster in clusters.items()}
    found = percents({name: cluster.nodes for name, cluster in clusters.items()}, setup.rounds)
    failed: Values = {name: [len(load.finish(client).failed)] for name, client in clients.items()}
    title = "a pair with 500 servers at 100 requests/s"
    return [Row(f"{title}, % of a core", found), Row(f"{title}, failed requests", failed, False)]


class StateDisk:
    """An ext4 of its own for a node's state directory. The machine must be off."""

    def __init__(self, node: Machine, options: str) -> None:
        self.directory, image = node.file(STATE), node.disk / "state.ext4"
        sh(f"""truncate -s 64M {image}; mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 {image}
            mount -o loop,{options} {image} {self.directory}""")
        self.device = Path(sh(f"findmnt -no SOURCE {self.directory}").strip())

    def written_bytes(self) -> int:
        return 512 * int(Path(f"/sys/block/{self.device.name}/stat").read_text().split()[6])

    def write_back(self) -> None:
        """As the kernel does with pages that have expired. sync(2) would also commit the journal and lazy times."""
        wait_and_write = 7
        for path in [*filter(Path.is_file, self.directory.rglob("*")), self.device]:
            with path.open("rb") as file:
                checked(LIBC.sync_file_range(file.fileno(), c_int64(0), c_int64(0), wait_and_write), "sync_file_range")


def writes(setup: Setup) -> list[Row]:
    """Both nodes store the same clients, so each stands for one way to mount."""
    def mount(node: Machine) -> str:
        disks[node] = StateDisk(node, options[node.number - 1])
        return ""

    def pass_period(seconds: float) -> dict[Machine, int]:
        time.sleep(seconds)
        for disk in disks.values() if is_kernel_slower else []:
            disk.write_back()
        return {node: disk.written_bytes() for node, disk in disks.items()}

    options = ["defaults", "lazytime"]
    is_kernel_slower = int(Path("/proc/sys/vm/dirty_expire_centisecs").read_text()) > 100 * WRITEBACK
    disks: dict[Machine, StateDisk] = {}
    clusters = pairs(setup.programs, mount, has_rival=False)
    clients = [cluster.request(load.Traffic(TCP, 20, keeps_alive=True, watches=300)) for cluster in clusters.values()]
    # The clients connect in 15 s. What the start writes must not count, nor the later mark on its revision.
    time.sleep(60)
    sh(f"sync -f {' '.join(str(disk.directory) for disk in disks.values())}")
    before, _, after = pass_period(6), pass_period(WRITEBACK), pass_period(WRITEBACK)
    has_lists = all(any(os.scandir(disk.directory / "clients")) for disk in disks.values())
    if not has_lists or not all(load.finish(client).seconds for client in clients):
        raise Failure("a pair has served or stored no clients")
    per_day = {node: (after[node] - before[node]) * 86400 / (2 * WRITEBACK) / 1e6 for node in disks}
    return [Row(f"a node with 300 kept clients, MB written a day to ext4 with `{option}`",
                {name: [per_day[cluster.nodes[number]]] for name, cluster in clusters.items()})
            for number, option in enumerate(options)]
