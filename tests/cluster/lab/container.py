"""Debian machines that boot with systemd-nspawn, and the images that they boot from."""
import contextlib
import fcntl
import hashlib
import os
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from .machine import Machine
from .sandbox import cgroups
from .system import CACHE, LOGS, PROGRAM, REPOSITORY, require, sh, until

DEBIAN_PACKAGES = ("systemd,systemd-sysv,dbus,ifupdown,iproute2,ca-certificates,kmod,logrotate,procps,nftables,"
                   "libsqlite3-0")
# A cached system, and each layer on it, is made anew when that list changes.
BASE = hashlib.sha256(DEBIAN_PACKAGES.encode()).hexdigest()[:8]
NSPAWN_REBOOTS, DAY = 133, 86400
DEBIAN_12, DEBIAN_13 = "bookworm", "trixie"


def once(directory: Path, script: str) -> Path:
    """Runs the script in that directory, unless an earlier run has finished there."""
    directory.mkdir(parents=True, exist_ok=True)
    with open(directory / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (directory / "complete").exists():
            sh(f"cd {directory}; unshare --mount --pid --fork --kill-child sh -ec {shlex.quote(script)}; "
               "touch complete", seconds=1800)
    return directory


def debian(suite: str = DEBIAN_12) -> Path:
    """Debian with ifupdown. HAProxy and BIRD are only downloaded. The first call must be outside a sandbox."""
    download = "chroot root apt-get install -y --download-only --no-install-recommends"
    return once(CACHE / f"failover-{suite}-{BASE}", f"""rm -rf --one-file-system root
        debootstrap --variant=minbase --include={DEBIAN_PACKAGES} {suite} root
        chroot root apt-get clean; chroot root apt-get update; mkdir -p root/bird/partial
        {download} haproxy; {download} -o Dir::Cache::archives=/bird bird2""") / "root"


def layer(directory: Path, script: str, *files: Path, suite: str = DEBIAN_12) -> Path:
    """What a script changes in Debian, for all machines to share. It finds the files in /root."""
    return once(directory / BASE, f"""rm -rf layer work; mkdir -p layer work root
        mount -t overlay image -o lowerdir={debian(suite)},upperdir=layer,workdir=work root
        mount -t proc proc root/proc
        {''.join(f'cp {file} root/root; ' for file in files)}chroot root sh -ec {shlex.quote(script)}""") / "layer"


def packages(program: Path = PROGRAM, checkout: Path = REPOSITORY) -> Path:
    """The directory with the packages of a program. Those that nobody has asked for in a day are removed."""
    sources = [program, *sorted(file for file in checkout.glob("packaging/**/*") if file.is_file())]
    name = hashlib.sha256(str([(file, file.stat().st_mtime_ns) for file in sources]).encode()).hexdigest()[:12]
    directory = once(CACHE / "packages" / name,
                     f"BUOY_PROGRAM='{program}' bash '{checkout}/packaging/package.sh' --fast --out \"$PWD\"")
    directory.touch()
    for other in directory.parent.iterdir():
        with contextlib.suppress(FileNotFoundError):
            if other.stat().st_mtime < time.time() - DAY:
                shutil.rmtree(other)
    return directory


def with_package(package: str = "buoy", bird: bool = False) -> Path:
    """A layer with the package `buoy`, or with `buoy-cluster` and Debian's HAProxy."""
    others = "/var/cache/apt/archives/*.deb" if package == "buoy-cluster" else "/bird/*.deb" * bird
    return layer(packages() / (package + "-bird" * bird), f"""dpkg -i {others} /root/*.deb
        systemctl --root=/ disable haproxy || true; systemctl --root=/ enable buoy""",
                 *packages().glob(f"{package}_*.deb"))


def with_nginx() -> Path:
    """A layer with Debian's nginx, which is not enabled. The first call must be outside a sandbox."""
    return layer(CACHE / "nginx", """printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
        chmod +x /usr/sbin/policy-rc.d; apt-get install -y --no-install-recommends nginx-light libnginx-mod-stream
        rm /usr/sbin/policy-rc.d /etc/ld.so.cache; systemctl --root=/ disable nginx""")


class Container(Machine):
    """`power_on` returns before the machine is up. It can also power itself off, or reboot."""

    def __init__(self, name: str, number: int, wire: Callable[[Machine], None], layers: Sequence[Path] = (),
                 bpf: bool = True, suite: str = DEBIAN_12) -> None:
        super().__init__(name, number, wire, layers, debian(suite))
        # Root on a real machine has CAP_IPC_LOCK. Without it, all machines share one limit of locked memory.
        self.options = ["--capability=CAP_NET_ADMIN,CAP_NET_RAW,CAP_IPC_LOCK",
                        f"--system-call-filter={'' if bpf else '~'}bpf"]
        self._powered = threading.Thread()

    def prepare(self) -> None:
        self.write("/etc/hostname", self.name + "\n")
        self.write("/etc/machine-id", f"{self.number:032x}\n")
        self.write("/etc/resolv.conf", "")
        sh(f"systemctl --root={self.root} mask console-getty apt-daily.timer apt-daily-upgrade.timer")

    def is_on(self) -> bool:
        return self._powered.is_alive()

    def power_on(self) -> None:
        with self.power:
            if not self.is_on():
                self._powered = threading.Thread(target=self._run_until_off, args=[self._boot()], daemon=True)
                self._powered.start()

    def _boot(self) -> subprocess.Popen[str]:
        self.reset_network()
        self.wire(self)
        (top := cgroups()[0]).mkdir(exist_ok=True)
        self._cgroup = tempfile.mkdtemp(prefix="boot", dir=top)
        os.chmod(self._cgroup, 0o755)
        self.process = self.spawn(
            "sh", "-c", 'echo $$ >"$0/cgroup.procs"; SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec "$@" </dev/null >&2',
            self._cgroup, "systemd-nspawn", "-qbD", self.root, "-M", self.name, "--register=no", "--keep-unit",
            f"--network-namespace-path={self.path}", "--resolv-conf=off", "--timezone=off", "--link-journal=no",
            "--console=pipe", *self.options)
        return self.process

    def _run_until_off(self, nspawn: subprocess.Popen[str]) -> None:
        while nspawn.wait() == NSPAWN_REBOOTS:
            nspawn = self._boot()
        self.ip("link set group default down")

    def init(self) -> int | None:
        """systemd-nspawn's first children are not yet in the machine."""
        with contextlib.suppress(OSError):
            if (first := super().init()) and Path(f"/proc/{first}/comm").read_text() in ("systemd\n",
                                                                                         "systemd-shutdow\n"):
                return first
        return None

    def cut_power(self) -> None:
        with self.power:
            require(30, lambda: self.init() or not self.is_on(), f"{self.name} has begun to boot", 0.02)
            super().cut_power()

    def shut_down(self) -> None:
        def is_off() -> bool:
            # A machine that is still booting ignores the command.
            self.attempt("systemctl poweroff")
            return until(5, lambda: not powered.is_alive(), 0.05)

        powered = self._powered
        require(100, is_off, f"{self.name} powers off")

    def freeze(self, frozen: bool) -> None:
        Path(self._cgroup, "cgroup.freeze").write_text(str(int(frozen)))

    def own_logs(self) -> str:
        return super().own_logs() + sh(f"journalctl -q -m -o short-precise --root={self.root}", check=False)

    def save_journal(self) -> None:
        """With the machine's state, beside the other logs."""
        state = self.attempt("buoy status; crm status; buoy drain; "
                             "ps -eo pid,stat,args; ip -br a; ss -tno; nft -t list ruleset", 20)
        journal = sh(f"journalctl -q -m -o short-precise --root={self.root}", check=False)
        (LOGS / f"{self.name}-journal.log").write_text(state[1] + journal)
