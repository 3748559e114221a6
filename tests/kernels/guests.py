"""Virtual machines under qemu. They have no disk: Debian's tools, the modules and Buoy come as one initramfs."""
import shutil
import socket
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import cpio
import images
import network
from host import HERE, PATIENCE, Failure, sh, wait

CARDS = {"e1000": ("e1000", "e1000"), "virtio": ("virtio-net-pci", "virtio_net")}
# With -icount a guest's clock counts instructions. Without it a busy host makes every timer of the cluster expire.
# KVM is not used: in a virtual machine it may open and yet never start these kernels.
MACHINE = "-M q35 -accel tcg -icount shift=0,sleep=on -cpu Nehalem -m 768 -nodefaults -display none -no-reboot"
COMMAND_LINE = "console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests no_timer_check tsc=reliable audit=0"
# A busy guest's clock runs many times slower than an idle one's. The token must outlast that, and a
# busy node must not hold it for long.
COROSYNC_CONF = """totem {{
  version: 2
  cluster_name: kernels
  token: 8000
  hold: 100
  consensus: 1000
  crypto_cipher: aes256
  crypto_hash: sha256
}}
nodelist {{
{nodes}}}
logging {{
  to_stderr: yes
  to_syslog: no
  timestamp: on
}}
quorum {{
  provider: corosync_votequorum
  two_node: {two_node}
}}
"""


@dataclass(frozen=True)
class Hardware:
    kernel: str
    card: str
    link: str  # what has the addresses: card, vlan, bond or bridge

    def __str__(self) -> str:
        return f"{self.kernel}-{self.card}-{self.link}"


def files(program: Path, nodes: int, work: Path) -> bytes:
    """The part of the initramfs that is new in each run: the installed program and its configuration."""
    root = work / "root"
    shutil.copytree(HERE / "guest", root)
    sh(f"'{program}' install --prefix /usr --destdir {root}")
    shutil.rmtree(root / "usr/share")
    nodelist = "".join(f"  node {{\n    ring0_addr: 192.168.4.1{n}\n    name: node{n}\n    nodeid: {n}\n  }}\n"
                       for n in range(1, nodes + 1))
    (root / "etc/corosync/corosync.conf").write_text(COROSYNC_CONF.format(nodes=nodelist, two_node=int(nodes == 2)))
    (root / "etc/corosync/authkey").write_bytes(bytes(range(256)))
    (root / "etc/corosync/authkey").chmod(0o400)
    return cpio.archive(root)


class Guest:
    """It boots when it is made, and starts the cluster daemon."""

    def __init__(self, number: int, hardware: Hardware, own_files: bytes, work: Path, logs: Path) -> None:
        self.name, self.address, self.hardware = f"node{number}", f"192.168.4.1{number}", hardware
        self.log, self.console = logs / f"{self.name}.log", logs / f"{self.name}-console.log"
        kernel, initramfs = images.kernel(hardware.kernel), work / f"{self.name}.cpio"
        initramfs.write_bytes(images.tools().read_bytes() + (kernel / "modules.cpio").read_bytes() + own_files)
        device, driver = CARDS[hardware.card]
        self._shell, port = socket.socketpair()
        # The serial ports come first, so the guest's name for them does not depend on the cards.
        options = f"""{MACHINE} -device virtio-serial-pci -device virtio-rng-pci
            -chardev socket,id=shell,fd={port.fileno()} -device virtserialport,chardev=shell,nr=1
            -chardev file,id=log,path={self.log.name} -device virtconsole,chardev=log,nr=0
            -serial chardev:console -chardev file,id=console,append=on,path={self.console.name}"""
        for card in range(2 if hardware.link == "bond" else 1):
            network.add_port(tap := f"{self.name}-{card}", tagged=hardware.link == "vlan")
            options += f""" -netdev tap,id={tap},ifname={tap},script=no,downscript=no
                -device {device},netdev={tap},romfile=,mac=02:00:00:00:0{card}:0{number}"""
        with port, open(self.console, "a") as console:
            self._qemu = subprocess.Popen(
                ["qemu-system-x86_64", *options.split(), "-kernel", kernel / "vmlinux", "-initrd", initramfs,
                 "-append", f"{COMMAND_LINE} node={number} driver={driver} link={hardware.link}"],
                cwd=logs, pass_fds=[port.fileno()], stdin=subprocess.DEVNULL, stdout=console, stderr=console)

    def is_on(self) -> bool:
        return self._qemu.poll() is None

    def cut_power(self) -> None:
        self._qemu.kill()
        self._qemu.wait()

    def wait(self, problem: Callable[[], str | None]) -> None:
        """The limit is on the guest's clock, which slows down with a busy host as Buoy's timers do."""
        wait(problem, 30, 0.7, lambda: float(self.run("read -r up _ </proc/uptime; echo $up")))

    def run(self, command: str, seconds: float = 2 * PATIENCE, check: bool = True) -> str:
        """The output of one line of shell."""
        response = b""
        try:
            self._shell.settimeout(seconds)
            self._shell.sendall(command.encode() + b"\n")
            while response.count(0) < 2:
                if not (more := self._shell.recv(65536)):
                    raise ConnectionError("the guest is off")
                response += more
        except OSError as error:
            # A late response would be taken for that of the next command.
            self.cut_power()
            console = self.console.read_text(errors="replace")[-1500:]
            raise Failure(f"{self.name}: {command}: {error}\n{console}") from error
        output, status, _ = response.decode(errors="replace").split("\0")
        if check and status != "0":
            raise Failure(f"{self.name}: {command}: status {status}: {output.strip()}")
        return output
