"""Kernels and a small user space from Debian's packages, made on first use and then kept."""
import fcntl
import functools
import hashlib
import lzma
import os
import re
import shutil
import struct
import subprocess
import tempfile
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

from .. import system
from ..system import Failure

CACHE = system.CACHE / "kernels"
NEEDED = {"apt-get": "apt", "dpkg-deb": "dpkg", "depmod": "kmod", "ethtool": "ethtool", "zstd": "zstd"}
KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
SUITES = {"5.10": "bullseye", "6.1": "bookworm", "6.12": "trixie"}
# The bpftool of older releases does not show tcx attachments.
TOOLS_SUITE = "trixie"
PACKAGES = "bpftool busybox conntrack dash iproute2 ipvsadm kmod libpcre2-8-0 libsqlite3-0 libssl3t64 nftables"
PROGRAMS = ["bpftool", "busybox", "conntrack", "dash", "ip", "ipvsadm", "kmod", "nft", "tc"]
# What Buoy loads and those programs may not. The last three are for a program that is linked with an old glibc.
LIBRARIES = ["libm.so.6", "libssl.so.3", "libcrypto.so.3", "libpcre2-8.so.0", "libsqlite3.so.0", "libz.so.1",
             "libdl.so.2", "libpthread.so.0", "librt.so.1"]
MODULES = re.compile(r"e1000|virtio_(pci|net|console)|virtio-rng|8021q|bonding|bridge|dummy|veth|crc32c_generic"
                     r"|sch_ingress|cls_(bpf|u32)|act_(gact|bpf)|(inet|tcp|udp|unix)_diag"
                     r"|nf_tables|nft_.*|nfnetlink.*|nf_conntrack(_netlink)?|nf_nat|ip_vs(_rr)?")
# Downloads take minutes on a slow line.
sh = functools.partial(system.sh, seconds=1800)


@dataclass(frozen=True)
class Processor:
    name: str  # Debian's
    qemu: str
    package: str  # of qemu
    loader: str
    emulator: str = ""  # for a single program

    @property
    def libraries(self) -> str:
        return f"/usr/lib/{self.qemu}-linux-gnu"

    def loader_of(self, root: Path) -> str:
        """The words that run a program of that root on this machine."""
        return f"{self.emulator} {root}{self.loader} --library-path {root}{self.libraries}"


AMD64 = Processor("amd64", "x86_64", "qemu-system-x86", "/usr/lib64/ld-linux-x86-64.so.2")
ARM64 = Processor("arm64", "aarch64", "qemu-system-arm", "/usr/lib/ld-linux-aarch64.so.1", "qemu-aarch64")


def prepare(kernels: Iterable[tuple[str, Processor]]) -> None:
    """Makes the images that are missing. A sandbox has no network, so call this before."""
    if os.geteuid():
        raise Failure("booting guests needs root")
    for version, processor in kernels:
        needed = NEEDED | {f"qemu-system-{processor.qemu}": processor.package, processor.emulator: "qemu-user"}
        missing = {package for tool, package in needed.items() if tool and not shutil.which(tool)}
        if missing := missing | (set() if KEYRING.exists() else {"debian-archive-keyring"}):
            raise Failure(f"install these Debian packages first: {' '.join(sorted(missing))}")
        tools(processor)
        kernel(version, processor)


def kernel(version: str, processor: Processor) -> Path:
    """A directory with `vmlinux`, and the layer `root` with its modules."""
    return _cached(f"kernel-{version}-{processor.name}", MODULES.pattern,
                   functools.partial(_make_kernel, version, processor))


def tools(processor: Processor) -> Path:
    """The root that all guests with that processor share."""
    return _cached(f"base-{processor.name}", f"{TOOLS_SUITE} {PACKAGES} {PROGRAMS} {LIBRARIES}",
                   functools.partial(_make_tools, processor)) / "root"


def _cached(name: str, recipe: str, make: Callable[[Path, Path], None]) -> Path:
    image = CACHE / f"{name}-{hashlib.sha256(recipe.encode()).hexdigest()[:8]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not image.exists():
            print(f"making {image} (once)", flush=True)
            with tempfile.TemporaryDirectory(dir=CACHE) as directory:
                out = Path(directory) / "out"
                out.mkdir()
                make(Path(directory), out)
                out.rename(image)
    return image


def _apt(suite: str, processor: Processor, work: Path) -> str:
    """Options that point apt to one suite at this machine's Debian mirror, and leave the machine's state alone."""
    mirrors = sh("apt-get indextargets --format '$(REPO_URI)' 'Label: Debian'").split()
    if not mirrors:
        raise Failure("apt knows no Debian mirror: configure one and run apt-get update")
    sh(f"mkdir -p {work}/lists/partial {work}/archives/partial")
    (work / "sources.list").write_text(f"deb [signed-by={KEYRING}] {mirrors[0]} {suite} main\n")
    options = " ".join(f"-o {option}" for option in [
        f"Dir::Etc::SourceList={work}/sources.list", "Dir::Etc::SourceParts=-", f"Dir::State::Lists={work}/lists",
        "Dir::State::status=/dev/null", f"Dir::Cache={work}", "Acquire::Languages=none", "APT::Sandbox::User=root",
        f"APT::Architecture={processor.name}", f"APT::Architectures={processor.name}"])
    sh(f"apt-get {options} -qq --error-on=any update")
    return options


def _make_kernel(version: str, processor: Processor, work: Path, out: Path) -> None:
    apt = _apt(SUITES[version], processor, work)
    found = re.search(rf"Depends: linux-image-({re.escape(version)}\.\S+)",
                      sh(f"apt-cache {apt} depends linux-image-{processor.name}"))
    if not found:
        raise Failure(f"Debian {SUITES[version]} has no Linux {version}")
    release, unpacked, root = found[1], work / "unpacked", out / "root"
    sh(f"cd {work}; apt-get {apt} -qq download linux-image-{release}; dpkg-deb -x linux-image-*.deb {unpacked}")
    image = (unpacked / f"boot/vmlinuz-{release}").read_bytes()
    (out / "vmlinux").write_bytes(_decompress(image) if processor == AMD64 else image)

    source, target = next(unpacked.glob(f"**/modules/{release}")), root / "usr/lib/modules" / release
    target.mkdir(parents=True)
    for index in [*source.glob("modules.builtin*"), source / "modules.order"]:
        shutil.copy(index, target)
    files = {file.name.split(".")[0]: file for file in source.rglob("*.ko*")}
    wanted = [name for name in files if MODULES.fullmatch(name)]
    for name in wanted:
        module = files[name].read_bytes()
        module = lzma.decompress(module) if files[name].suffix == ".xz" else module
        (target / f"{name}.ko").write_bytes(module)
        for needed in re.findall(rb"\0depends=([\w,-]+)\0", module):
            wanted += sorted(set(needed.decode().split(",")) - set(wanted))
    sh(f"ln -s usr/lib {root}/lib; depmod -b {root} {release}; rm {root}/lib")


def _decompress(image: bytes) -> bytes:
    """The kernel inside a bzImage. An emulated guest would spend seconds of each boot on this."""
    offset, length = struct.unpack_from("<II", image, 0x248)
    payload = image[(image[0x1F1] + 1) * 512 + offset:][:length - 4]
    if payload.startswith(b"\xfd7zXZ"):
        return lzma.LZMADecompressor().decompress(payload)
    return subprocess.run(["zstd", "-dc"], input=payload, stdout=subprocess.PIPE, check=True).stdout


def _make_tools(processor: Processor, work: Path, out: Path) -> None:
    apt, unpacked, root = _apt(TOOLS_SUITE, processor, work), work / "unpacked", out / "root"
    libraries, loader = processor.libraries, processor.loader
    sh(f"""apt-get {apt} -qq --download-only --no-install-recommends install {PACKAGES}
        for package in {work}/archives/*.deb; do dpkg-deb -x "$package" {unpacked}; done
        mkdir -p {root}/usr/bin {root}/usr/sbin {root}/usr/lib64 {root}{libraries}
        cd {root}; ln -s usr/bin usr/sbin usr/lib usr/lib64 .
        cp {unpacked}{loader} .{loader}; ln -s dash usr/bin/sh; ln -s ../bin/kmod usr/sbin/modprobe""")
    programs = {file: "/usr/bin" for name in PROGRAMS for folder in ("bin", "sbin")
                if (file := unpacked / "usr" / folder / name).is_file() and not file.is_symlink()}
    files = programs | {Path(f"{unpacked}{libraries}/{name}"): libraries for name in LIBRARIES}
    for file in list(files):
        needed = re.findall(r"\.so\S* => (/\S+)", sh(f"{processor.loader_of(unpacked)} --list {file}"))
        files |= dict.fromkeys(map(Path, needed), libraries)
    for file, folder in files.items():
        if not file.is_relative_to(unpacked):
            raise Failure(f"{PACKAGES} lack {file.name}")
        shutil.copy(file, f"{root}{folder}")
    for applet in sh(f"{processor.loader_of(root)} {root}/usr/bin/busybox --list").split():
        if applet != "modprobe" and not (link := root / "usr/bin" / applet).exists():
            link.symlink_to("busybox")
