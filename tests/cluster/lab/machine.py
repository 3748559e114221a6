"""Machines with a disk, a power switch and a shell. This kind is only namespaces, and boots in a tenth of a second."""
import contextlib
import os
import signal
import subprocess
import tempfile
import threading
from collections.abc import Callable, Sequence
from pathlib import Path

from .network import Host
from .system import HERE, LOGS, ORIGINALS, REPOSITORY, WORK, Failure, require, sh

ENVIRONMENT = ["HOME=/root", "TERM=dumb", "LC_ALL=C.UTF-8",
               "PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin"]
DISK_SIZE, OFF, TIMED_OUT, NOT_FOUND = "600m", 255, 124, 127
# What the machines of this sandbox have run. The manual's commands are checked against it.
SCRIPTS_RUN: list[str] = []
MACHINES: list["Machine"] = []
# The shell stays as process 1 and reaps orphans.
BOOT = """cd "$1"; hostname "$2"
mount --rbind /dev dev; mount -t tmpfs shm dev/shm; [ ! -S dev/log ] || mount --bind /dev/null dev/log
mount -t proc proc proc; mount -t sysfs sysfs sys; mount -t bpf bpf sys/fs/bpf
mkdir run/units run/haproxy run/bird run/resource-agents; touch run/console; mount --bind "$3" run/console
shift 3; for shared; do [ ! -d "$shared" ] || mount --bind --mkdir -r "$shared" ".$shared"; done
pivot_root . mnt; umount -l /mnt
echo; while :; do sleep 600 & wait; done"""


class Machine(Host):
    """
    Its root is an overlay of read-only layers, so it changes nothing outside. What it writes outlives a power cut,
    but for /run. `wire` plugs its cables in at each boot.
    """

    def __init__(self, name: str, number: int, wire: Callable[["Machine"], None],
                 layers: Sequence[Path] = (), base: Path = Path("/")) -> None:
        super().__init__(name)
        self.number, self.wire = number, wire
        directory = Path(tempfile.mkdtemp(dir=WORK))
        self.root, self.disk, self.log = directory / "root", directory / "disk", LOGS / f"{name}.log"
        self.units: list[str] = []
        # By path: the target of a link that `write` leaves in place.
        self.links: dict[str, str] = {}
        self.power = threading.RLock()
        self.process: subprocess.Popen[str] | None = None
        sh(f"""mkdir {self.root} {self.disk}; mount -t tmpfs -o size={DISK_SIZE} disk {self.disk}; cd {self.disk}
            mkdir upper work; mount -t overlay root {self.root} \
                -o lowerdir={':'.join(map(str, [*layers, base]))},upperdir=$PWD/upper,workdir=$PWD/work""")
        self.prepare()
        MACHINES.append(self)

    def prepare(self) -> None:
        """The lab's own machine may have a cluster's files."""
        sh(f"""cd {self.root}; rm -rf etc/corosync etc/haproxy/haproxy.cfg etc/resolv.conf etc/default/buoy \
                etc/default/sbd var/lib/buoy var/log/corosync
            mkdir -p etc/corosync etc/haproxy var/lib/buoy var/lib/haproxy var/log/corosync""")
        self.write("/usr/local/sbin/systemctl", (HERE / "systemctl").read_text(), 0o755)
        self.write("/etc/hosts", "127.0.0.1 localhost\n")

    def file(self, path: str) -> Path:
        return self.root / path.lstrip("/")

    def own_logs(self) -> str:
        """What it has logged on its disk, in all its boots."""
        return "".join(log.read_text(errors="replace") for log in self.file("/var/log/corosync").glob("*.log"))

    def write(self, path: str, content: str | bytes, mode: int = 0o644) -> None:
        """Replaces a file in one step."""
        path = self.links.get(path, path)
        fresh = self.file(path).with_name(f".fresh{threading.get_ident()}")
        fresh.parent.mkdir(parents=True, exist_ok=True)
        fresh.write_bytes(content.encode() if isinstance(content, str) else content)
        fresh.chmod(mode)
        fresh.rename(self.file(path))

    def enable(self, unit: str, script: str) -> None:
        """A daemon that starts now, if the machine is on, and at each boot. The script must end in `exec`."""
        self.write(f"/etc/lab/{unit}", script)
        self.units += [unit] * (unit not in self.units)
        if self.is_on():
            self.shell(f"systemctl start {unit}")

    def is_on(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def power_on(self) -> None:
        with self.power:
            if self.is_on():
                return
            if self.process:
                self.reset_network()
            self.wire(self)
            sh(f"umount -l {self.root}/run || true; mount -t tmpfs -o mode=755 run {self.root}/run")
            process = self.spawn("unshare", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child",
                                 "sh", "-ec", BOOT, "boot", self.root, self.name, self.log, REPOSITORY, ORIGINALS)
            if not process.stdout or not process.stdout.readline():
                raise Failure(f"{self.name} does not boot: {self.log.read_text()}")
            self.process = process
            self.shell("".join(f"systemctl start {unit}\n" for unit in self.units))

    def init(self) -> int | None:
        """The PID of the machine's process 1; None while it is off."""
        with contextlib.suppress(OSError, IndexError):
            if self.process and self.is_on():
                return int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()[0])
        return None

    def cut_power(self) -> None:
        """The cables go first, so that the dying sockets send nothing."""
        with self.power:
            if first := self.init():
                self.ip("link set group default down")
                os.kill(first, signal.SIGKILL)
                require(150, lambda: not self.is_on(), f"{self.name} is off", 0.02)

    def shut_down(self) -> None:
        boot = self.process
        self.attempt("".join(f"systemctl stop {unit}\n" for unit in reversed(self.units)) + "kill -- -1; sleep 0.2", 90)
        if self.process is boot:
            self.cut_power()

    def inside(self, *command: str) -> list[str]:
        """The command line that runs a program on the machine."""
        return ["nsenter", "-t", str(self.init()), "-m", "-u", "-i", "-n", "-p", "env", "-i", *ENVIRONMENT, *command]

    def attempt(self, script: str, seconds: float = 60, text: str = "") -> tuple[int, str]:
        """Exit status and output, standard error included. The status can be OFF or TIMED_OUT."""
        if not self.init():
            return OFF, "the machine is off"
        with tempfile.TemporaryFile("w+") as given, tempfile.TemporaryFile("w+", errors="replace") as output:
            given.write(text)
            given.seek(0)
            process = subprocess.Popen(self.inside("timeout", "-k", "1", str(seconds), "sh", "-c", "cd\n" + script),
                                       stdin=given, stdout=output, stderr=output)
            # A machine that stops all its processes stops nsenter too, with its child.
            while os.WIFSTOPPED(status := os.waitpid(process.pid, os.WUNTRACED)[1]):
                os.kill(process.pid, signal.SIGCONT)
            process.returncode = os.waitstatus_to_exitcode(status)
            if process.returncode != NOT_FOUND:
                SCRIPTS_RUN.append(script)
            output.seek(0)
            return process.returncode, output.read()

    def shell(self, script: str, seconds: float = 60, text: str = "") -> str:
        """The output of a script that must succeed."""
        status, output = self.attempt(script, seconds, text)
        if status:
            raise Failure(f"{self.name}: {script}: status {status}: {output.strip()[-1000:]}")
        return output

    def processes(self) -> dict[int, str]:
        """Command lines, by their PIDs on the machine."""
        found = {}
        with contextlib.suppress(OSError):
            for entry in Path(f"/proc/{self.init()}/root/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    found[int(entry.name)] = (entry / "cmdline").read_text().replace("\0", " ").strip()
        return found

    def freeze(self, frozen: bool) -> None:
        """Every process stalls, or goes on. The kernel is not affected."""
        if self.is_on():
            subprocess.run(self.inside("sh", "-c", f"kill -{'STOP' if frozen else 'CONT'} -1"))
