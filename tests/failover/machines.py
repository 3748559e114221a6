"""Debian machines that boot (systemd-nspawn), run the package and share a network of their own.

Everything lives in the mount, network and PID namespaces that `isolate` makes, and ends with them.
"""
import contextlib
import fcntl
import itertools
import os
import runpy
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
REPOSITORY = HERE.parent.parent
WORK = Path("/run/lab")
DEBIAN = Path("/var/cache/buoy/failover-bookworm")
DEBIAN_PACKAGES = "systemd,systemd-sysv,dbus,ifupdown,iproute2,ca-certificates,kmod,logrotate,procps,nftables"
ENVIRONMENT = ["HOME=/root", "TERM=dumb", "LC_ALL=C.UTF-8", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"]
TOOLS = {"systemd-nspawn": "systemd-container", "debootstrap": "debootstrap", "nft": "nftables", "ip": "iproute2",
         "openssl": "openssl", "dpkg-deb": "dpkg"}
# The example's interface and segment, and a second pair. Host numbers are the same on both and in IPv6.
SEGMENTS = [("enp0s3.41", "192.168.4"), ("enp0s8", "192.168.5")]
PREFIX6 = "fd00:4::"
# The probe for owners has an interface of its own: replies to it must not refresh the client's ARP cache.
HOST_INTERFACES = [("client", "eth", [30]), ("client", "probe", []), ("servers", "eth", [1, 21, 22, 23])]
NSPAWN_REBOOTS = 133
INSIDE = "FAILOVER_LAB_CGROUP"
now = time.monotonic


class LabError(Exception):
    """The lab could not be brought to the state that a test begins with."""


def sh(command, check=True):
    done = subprocess.run(["sh", "-ec", command], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if check and done.returncode:
        raise LabError(f"{command}: status {done.returncode}: {done.stderr.strip()}")
    return done.stdout


def until(seconds, condition, pause=0.2):
    end = now() + seconds
    while not (result := condition()) and now() < end:
        time.sleep(pause)
    return result


def watched(action):
    """What the action returns, and start and end of each stall of a CPU meanwhile: the test runner's watchers."""
    return runpy.run_path(str(REPOSITORY / "tests/runner/stalls.py"))["watched"](action)


def isolate(**more_tools):
    """Runs this program again in namespaces of its own, and returns only there."""
    if INSIDE in os.environ:
        sh(f"mount -t tmpfs -o mode=755 lab /run; mkdir {WORK}; ip link set lo up")
        return
    if os.geteuid():
        sys.exit("booting machines needs root")
    if missing := sorted({package for tool, package in (TOOLS | more_tools).items() if not shutil.which(tool)}):
        sys.exit(f"install these Debian packages first: {' '.join(missing)}")
    if not (cgroups := sh("findmnt -nft cgroup2 -o TARGET", check=False).strip()):
        sys.exit("booting machines needs a mounted cgroup2")
    make_debian()
    own = next(line[3:] for line in Path("/proc/self/cgroup").read_text().splitlines() if line.startswith("0::"))
    group = f"{own.rstrip('/')}/buoy-failover-{os.getpid()}"
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    # The shell stays as process 1 and reaps orphans.
    inner = subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
         "--mount-proc", "bash", "-c", '"$@"; exit', "lab", sys.executable, "-B", *sys.argv],
        env=os.environ | {INSIDE: cgroups + group})
    try:
        sys.exit(inner.wait())
    except KeyboardInterrupt:
        sys.exit(130)
    finally:
        inner.kill()
        # Control groups belong to no namespace. With both hierarchies mounted, systemd-nspawn uses both.
        for top in Path(cgroups + group), Path("/sys/fs/cgroup/systemd" + group):
            until(10, lambda: not sh(f"find '{top}' -depth -type d -delete", check=False) and not top.exists())


def make_debian():
    """A plain Debian with ifupdown, made once for all runs. HAProxy and BIRD are only downloaded."""
    DEBIAN.mkdir(parents=True, exist_ok=True)
    with open(DEBIAN / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (DEBIAN / "complete").exists():
            print(f"installing Debian 12 in {DEBIAN} (once, a few minutes)", flush=True)
            sh(f"""rm -rf --one-file-system {DEBIAN}/root
                unshare --mount debootstrap --variant=minbase --include={DEBIAN_PACKAGES} bookworm {DEBIAN}/root
                chroot {DEBIAN}/root apt-get clean
                chroot {DEBIAN}/root apt-get update
                chroot {DEBIAN}/root apt-get install -y --download-only --no-install-recommends haproxy
                touch {DEBIAN}/complete""")
        if not (DEBIAN / "root/bird/complete").exists():
            sh(f"""mkdir -p {DEBIAN}/root/bird/partial
                chroot {DEBIAN}/root apt-get update
                chroot {DEBIAN}/root apt-get install -y --download-only --no-install-recommends \\
                    -o Dir::Cache::archives=/bird bird2
                touch {DEBIAN}/root/bird/complete""")


class Images:
    """Debian with the packages installed, as read-only layers that all machines share."""

    def __init__(self, packages=None):
        self.packages = Path(packages or WORK / "packages")
        if not packages:
            sh(f"bash '{REPOSITORY}/packaging/package.sh' --fast --out {self.packages}")
        self.lock, self.made = threading.Lock(), {}

    def package(self, name):
        found = list(self.packages.glob(f"{name}_*.deb"))
        if len(found) != 1:
            raise LabError(f"{self.packages}: expected one {name}_*.deb, found {len(found)}")
        return found[0]

    def layer(self, package, bird=False):
        """With the package `buoy`, or with `buoy-cluster` and Debian's HAProxy."""
        name = package + "-bird" * bird
        with self.lock:
            if name not in self.made:
                d = WORK / "images" / name
                others = "/var/cache/apt/archives/*.deb" if name == "buoy-cluster" else "/bird/*.deb" * bird
                sh(f"""mkdir -p {d}/layer {d}/work {d}/root
                    mount -t overlay image -o lowerdir={DEBIAN}/root,upperdir={d}/layer,workdir={d}/work {d}/root
                    cp '{self.package(package)}' {d}/root/root/
                    unshare --mount-proc={d}/root/proc chroot {d}/root sh -c 'dpkg -i {others} /root/*.deb'
                    systemctl --root={d}/root disable haproxy || true
                    systemctl --root={d}/root enable buoy
                    systemctl --root={d}/root mask console-getty apt-daily.timer apt-daily-upgrade.timer
                    umount {d}/root""")
                self.made[name] = d / "layer"
            return self.made[name]


class Machine:
    def __init__(self, lab, number, layer, bpf):
        self.lab, self.number, self.name, self.bpf = lab, number, f"hapx-node0{number}", bpf
        self.directory = lab.directory / f"n{number}"
        self.root, self.disk = self.directory / "root", self.directory / "disk"
        self.ports = [f"port{number}-{i}" for i in range(len(lab.segments))]
        self.nspawn = self.cgroup = self.powered = None
        sh(f"""mkdir -p {self.root} {self.disk}; mount -t tmpfs -o size=600m disk {self.disk}; cd {self.disk}
            mkdir upper work
            mount -t overlay root -o lowerdir={layer}:{DEBIAN}/root,upperdir=$PWD/upper,workdir=$PWD/work {self.root}
            """)
        self.write("/etc/hostname", self.name + "\n")
        self.write("/etc/machine-id", f"{number:032x}\n")
        self.write("/etc/resolv.conf", "")
        self.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(
            f"192.168.4.1{i} hapx-node0{i}\n192.168.4.2{i} kube-mast0{i}\n" for i in (1, 2, 3)))
        interfaces = "".join(f"auto {nic}\niface {nic} inet static\n address {prefix}.1{number}/27\n"
                             for nic, prefix in lab.segments)
        if lab.ipv6:
            interfaces += f"iface {SEGMENTS[0][0]} inet6 static\n address {PREFIX6}1{number}/64\n dad-attempts 0\n"
        self.write("/etc/network/interfaces", interfaces)

    def write(self, path, text, mode=0o644):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def is_on(self):
        return self.powered is not None and self.powered.is_alive()

    def power_on(self):
        with self.lab.lock:
            if not self.is_on():
                self.powered = threading.Thread(target=self.boot_until_off, daemon=True)
                self.powered.start()

    def boot_until_off(self):
        """Each boot has a new network namespace: addresses, rules and BPF programs end with the machine."""
        lan, net, status = self.lab.lan, f"{self.lab.name}-n{self.number}", NSPAWN_REBOOTS
        while status == NSPAWN_REBOOTS:
            sh(f"ip netns add {net}; ip -n {net} link set lo up")
            for i, (port, (nic, _)) in enumerate(zip(self.ports, self.lab.segments)):
                sh(f"""ip -n {lan} link add {port} type veth peer name {nic} address 02:00:00:00:0{i}:0{self.number} \
                    netns {net}; ip -n {lan} link set {port} master br{i} up""")
            self.cgroup = Path(os.environ[INSIDE]) / f"{net}-{next(self.lab.boots)}"
            self.cgroup.mkdir(parents=True)
            with open(self.directory / "console", "a") as console:
                self.nspawn = subprocess.Popen(
                    ["sh", "-c", 'echo $$ >"$0/cgroup.procs"; exec "$@"', self.cgroup, "systemd-nspawn", "-q", "-D",
                     self.root, "-M", net, f"--hostname={self.name}", "--register=no", "--keep-unit",
                     "--capability=CAP_NET_ADMIN,CAP_NET_RAW", f"--network-namespace-path=/run/netns/{net}",
                     f"--system-call-filter={'' if self.bpf else '~'}bpf", "--resolv-conf=off", "--timezone=off",
                     "--link-journal=no", "--console=pipe", "--boot"],
                    env=os.environ | {"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
                    stdin=subprocess.DEVNULL, stdout=console, stderr=console)
            status = self.nspawn.wait()
            # ifdown takes the example's interface for a VLAN, and has deleted it after an orderly shutdown.
            sh("".join(f"ip -n {lan} link del {port} || true; " for port in self.ports) + f"ip netns del {net}")

    def init(self):
        """The PID of the machine's systemd; None while it is off."""
        with contextlib.suppress(AttributeError, OSError, IndexError):
            first = Path(f"/proc/{self.nspawn.pid}/task/{self.nspawn.pid}/children").read_text().split()[0]
            if self.nspawn.returncode is None and Path(f"/proc/{first}/comm").read_text().startswith("systemd"):
                return int(first)
        return None

    def cable(self, state):
        sh("".join(f"ip -n {self.lab.lan} link set {port} {state}; " for port in self.ports), check=False)

    def cut_power(self):
        """The cable goes first, so that the dying sockets send nothing."""
        def is_off():
            if first := self.init():
                self.cable("down")
                with contextlib.suppress(ProcessLookupError):
                    os.kill(first, signal.SIGKILL)
            return not self.is_on()
        # Linux has been seen to hold on to a deleted IPv6 interface for 90 s.
        if not until(150, is_off, 0.1):
            raise LabError(f"{self.name} cannot be switched off")

    def run(self, command, timeout=60):
        """Exit status and output of a shell command. 255: the machine is off; 124: the time is up."""
        if not (first := self.init()):
            return 255, "the machine is off"
        process = subprocess.Popen(
            ["nsenter", "-t", str(first), "-m", "-u", "-i", "-n", "-p", "env", "-i", *ENVIRONMENT,
             "timeout", str(timeout), "sh", "-c", "cd; " + command],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        while True:
            try:
                output = process.communicate(timeout=1)[0]
                return process.returncode, output
            except subprocess.TimeoutExpired:
                # A machine that shuts down stops all its processes for a moment, and nsenter stops with its child.
                process.send_signal(signal.SIGCONT)

    def require(self, command):
        status, output = self.run(command)
        if status:
            raise LabError(f"{self.name}: {command}: status {status}: {output.strip()[-400:]}")
        return output

    def processes(self):
        """The command line of each process of Buoy or HAProxy, by its PID in the machine."""
        found = {}
        for entry in Path(f"/proc/{self.init()}/root/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if Path(os.readlink(entry / "exe")).name.split()[0] in ("buoy", "haproxy"):
                    found[int(entry.name)] = (entry / "cmdline").read_text().replace("\0", " ").strip()
        return found


class Lab:
    """Bridges with the machines, a host for the client (.30) and one for the servers (.1, and .21 to .23)."""
    numbers = itertools.count(1)

    def __init__(self, layer, nodes, interfaces, ipv6, bpf):
        self.name = f"lab{next(Lab.numbers)}"
        self.lan, self.directory = f"{self.name}-lan", WORK / self.name
        self.segments, self.ipv6 = SEGMENTS[:interfaces], ipv6
        self.lock, self.boots, self.spawned = threading.Lock(), itertools.count(1), []
        self.directory.mkdir()
        lan = [f"link add br{i} type bridge mcast_snooping 0\nlink set br{i} up" for i in range(interfaces)]
        hosts = {"client": ["link set lo up"], "servers": ["link set lo up"]}
        for i, (_, prefix) in enumerate(self.segments):
            for host, nic, numbers in HOST_INTERFACES:
                lan += [f"link add {host}{nic}{i} type veth peer name {nic}{i} netns {self.name}-{host}",
                        f"link set {host}{nic}{i} master br{i} up"]
                hosts[host] += [f"link set {nic}{i} arp {'on' if numbers else 'off'} up"]
                hosts[host] += [f"addr add {prefix}.{n}/27 dev {nic}{i}" for n in numbers]
                hosts[host] += [f"addr add {PREFIX6}{n}/64 dev {nic}{i} nodad" for n in numbers if ipv6 and i == 0]
        self.hosts = {"lan": lan, **hosts}
        sh("; ".join(f"ip netns add {self.name}-{host}" for host in self.hosts))
        for host, lines in self.hosts.items():
            sh(f"ip -n {self.name}-{host} -batch - <<.\n" + "\n".join(lines) + "\n.")
        self.machines = [Machine(self, number, layer, bpf) for number in range(1, nodes + 1)]

    def spawn(self, host, *words, **options):
        """A program on the host "client" or "servers". It ends with the lab at the latest."""
        with open(self.directory / "hosts.log", "a") as log:
            process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.name}-{host}", *words],
                **dict(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True) | options)
        self.spawned.append(process)
        return process

    def close(self):
        for process in self.spawned:
            process.kill()
            process.wait()
        for machine in self.machines:
            machine.cut_power()
            sh(f"umount -l {machine.root} {machine.disk}")
        sh("; ".join(f"ip netns del {self.name}-{host}" for host in self.hosts))
        shutil.rmtree(self.directory)
