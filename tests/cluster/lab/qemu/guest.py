"""A machine under qemu. It has no disk: its root is packed into an initramfs at each boot."""
import shlex
import socket
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from ..machine import OFF, TIMED_OUT, Machine
from ..network import Switch
from ..system import LOGS, Failure, sh
from . import images
from .vlan import trunk

# Emulation on a busy host is slow by any factor. So limits are long, and only a failure waits for them.
PATIENCE = 120
CARDS = {"e1000": ("e1000", "e1000"), "virtio": ("virtio-net-pci", "virtio_net")}
# With -icount a guest's clock counts instructions. Without it a busy host makes every timer of the cluster expire.
# KVM is not used: in a virtual machine it may open and yet never start these kernels.
MACHINE = "-accel tcg -icount shift=0,sleep=on -m 768 -nodefaults -display none -no-reboot"
# The board, and its serial port. The Cortex-A53 has the oldest instruction set of arm64.
BOARDS = {images.AMD64: ("-M q35 -cpu Nehalem", "ttyS0"), images.ARM64: ("-M virt -cpu cortex-a53", "ttyAMA0")}
COMMAND_LINE = "quiet panic=-1 mitigations=off cryptomgr.notests no_timer_check tsc=reliable audit=0"


@dataclass(frozen=True)
class Hardware:
    kernel: str
    card: str
    link: str  # what has the addresses: card, vlan, bond or bridge
    processor: images.Processor = images.AMD64

    def __str__(self) -> str:
        name = f"{self.kernel}-{self.card}-{self.link}"
        return name if self.processor == images.AMD64 else f"{self.processor.name}-{name}"


class Guest(Machine):
    """Files and units count from the next boot. Only `shell` and `attempt` reach its processes and its network."""

    def __init__(self, name: str, number: int, hardware: Hardware, switch: Switch, cidr: str,
                 layers: Sequence[Path] = ()) -> None:
        self.hardware, self.cidr, self.address = hardware, cidr, cidr.split("/")[0]
        self.kernel, self.console = images.kernel(hardware.kernel, hardware.processor), LOGS / f"{name}-console.log"
        super().__init__(name, number, lambda _: None, [*layers, self.kernel / "root"], images.tools(hardware.processor))
        self.switch = trunk(switch) if hardware.link == "vlan" else switch
        self.taps = [f"{name}-{card}" for card in range(2 if hardware.link == "bond" else 1)]
        for tap in self.taps:
            self.switch.ip(f"tuntap add {tap} mode tap vnet_hdr", f"link set {tap} up master lan")

    def prepare(self) -> None:
        sh(f"rm -rf {self.root}/usr/share")
        self.write("/init", Path(__file__).with_name("init").read_text(), 0o755)
        self.write("/etc/passwd", "root:x:0:0::/root:/bin/sh\nhaproxy:x:100:100::/var/lib/haproxy:/bin/false\n")
        self.write("/etc/group", "root:x:0:\nhaproxy:x:100:\nhaclient:x:101:\n")
        self.write("/etc/protocols", "icmp 1 ICMP\ntcp 6 TCP\nudp 17 UDP\n")

    def power_on(self) -> None:
        if self.is_on():
            return
        # Uncompressed: emulation copies much faster than it inflates.
        processor = self.hardware.processor
        sh(f"cd {self.root}; find . | {processor.loader_of(self.root)} usr/bin/busybox cpio -o -H newc "
           f">{self.disk}/initramfs")
        board, serial = BOARDS[processor]
        device, driver = CARDS[self.hardware.card]
        self._shell, port = socket.socketpair()
        # The serial ports come first, so the guest's name for them does not depend on the cards.
        options = f"""{board} {MACHINE} -kernel {self.kernel}/vmlinux -initrd {self.disk}/initramfs
            -device virtio-serial-pci -device virtio-rng-pci
            -chardev socket,id=shell,fd={port.fileno()} -device virtserialport,chardev=shell,nr=1
            -chardev file,id=log,append=on,path={self.log} -device virtconsole,chardev=log,nr=0
            -serial chardev:console -chardev file,id=console,append=on,path={self.console}"""
        for card, tap in enumerate(self.taps):
            options += f""" -netdev tap,id={tap},ifname={tap},script=no,downscript=no
                -device {device},netdev={tap},romfile=,mac=02:00:00:00:0{card}:{self.number:02x}"""
        with port, self.console.open("a") as console, self.switch.entered():
            self.process = subprocess.Popen(
                [f"qemu-system-{processor.qemu}", *options.split(), "-append",
                 f"console={serial} {COMMAND_LINE} node={self.name} cidr={self.cidr} driver={driver} "
                 f"link={self.hardware.link}"],
                pass_fds=[port.fileno()], stdin=subprocess.DEVNULL, stdout=console, stderr=console, text=True)
        if not (release := self.shell("uname -r", 300)).startswith(f"{self.hardware.kernel}."):
            raise Failure(f"{self.name} runs Linux {release}")

    def cut_power(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def attempt(self, script: str, seconds: float = PATIENCE, text: str = "") -> tuple[int, str]:
        """The script ends at the first command that fails. It gets PATIENCE seconds at least."""
        script, response = f"printf %s {shlex.quote(text)} | ({script}\n)" if text else script, b""
        try:
            self._shell.settimeout(max(seconds, PATIENCE))
            self._shell.sendall(script.replace("\\", "\\\\").replace("\n", "\\n").encode() + b"\n")
            while response.count(0) < 2:
                if not (more := self._shell.recv(65536)):
                    raise ConnectionError("the guest is off")
                response += more
        except OSError as error:
            # A late response would be taken for that of the next command.
            self.cut_power()
            console = self.console.read_text(errors="replace")
            return TIMED_OUT if isinstance(error, TimeoutError) else OFF, f"{console}\n{error}"
        output, status, _ = response.decode(errors="replace").split("\0")
        return int(status), output

    def uptime(self) -> float:
        """The guest's clock, which slows down with a busy host."""
        return float(self.shell("read -r up _ </proc/uptime; echo $up"))
