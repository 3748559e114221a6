"""Other people's BPF programs on a node's interface, and a look at all that is attached there (bpf(2))."""
import ctypes
import errno
import os
import platform
import socket
import struct
import tempfile

from ..network import Host
from ..sandbox import LIBC, checked
from ..system import run

SYSCALL = {"x86_64": 321, "aarch64": 280}
PROG_LOAD, OBJ_PIN, PROG_ATTACH, PROG_DETACH, PROG_GET_FD, PROG_QUERY, LINK_GET_FD, LINK_DETACH = \
    5, 6, 8, 9, 13, 16, 30, 34
SCHED_CLS, BEFORE = 3, 8
TCX = {"ingress": 46, "egress": 47}
NEXT, ACCEPT, DROP = -1, 0, 2
BLOCKED_PORT = 7900


def _bpf(command: int, attributes: bytes) -> tuple[int, bytes]:
    buffer = ctypes.create_string_buffer(attributes, 128)
    return LIBC.syscall(SYSCALL[platform.machine()], command, buffer, 128), buffer.raw


def _load(verdict: int) -> int:
    """A network policy: it drops UDP over IPv4 to BLOCKED_PORT, and gives the verdict for other packets."""
    move, load_half, load_byte, unless, leave = 0xB7, 0x28, 0x30, 0x55, 0x95
    program = [(0xBF, 0x16, 0, 0),  # r6 = r1, as the loads require
               (load_half, 0, 0, 12), (unless, 0, 6, 0x0800), (load_byte, 0, 0, 23), (unless, 0, 4, 17),
               (load_half, 0, 0, 36), (unless, 0, 2, BLOCKED_PORT), (move, 0, 0, DROP), (leave, 0, 0, 0),
               (move, 0, 0, verdict), (leave, 0, 0, 0)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("<BBhi", *each) for each in program))
    licence = ctypes.create_string_buffer(b"MIT")
    attributes = struct.pack("IIQQ24x16s", SCHED_CLS, len(program), ctypes.addressof(code), ctypes.addressof(licence),
                             b"foreign")
    return checked(_bpf(PROG_LOAD, attributes)[0], "loading a BPF program")


def add_classic(host: Host, direction: str, preference: int, verdict: int) -> None:
    """With cls_bpf: Cilium takes preference 1, Calico 49152."""
    directory = tempfile.mkdtemp(dir="/run")
    run(["mount", "-t", "bpf", "bpf", directory])
    path = ctypes.create_string_buffer(f"{directory}/foreign".encode())
    checked(_bpf(OBJ_PIN, struct.pack("QI", ctypes.addressof(path), _load(verdict)))[0], "pinning a BPF program")
    host.tc("qdisc replace dev eth0 clsact",
            f"filter add dev eth0 {direction} pref {preference} bpf direct-action object-pinned {directory}/foreign")


def add_tcx(host: Host, direction: str, first: bool, verdict: int) -> None:
    """With tcx, as Cilium does from Linux 6.6 on."""
    with host.entered():
        attributes = struct.pack("IIII", socket.if_nametoindex("eth0"), _load(verdict), TCX[direction],
                                 BEFORE if first else 0)
        checked(_bpf(PROG_ATTACH, attributes)[0], "attaching with tcx")


def _query(index: int, direction: str) -> list[tuple[int, int]] | None:
    """The IDs of each tcx program and of its link. None: the kernel has no tcx."""
    programs, links = (ctypes.c_uint32 * 64)(), (ctypes.c_uint32 * 64)()
    result, filled = _bpf(PROG_QUERY, struct.pack("IIIIQI4xQQ", index, TCX[direction], 0, 0,
                                                  ctypes.addressof(programs), 64, 0, ctypes.addressof(links)))
    if result < 0 and ctypes.get_errno() in (errno.EINVAL, errno.E2BIG):
        return None
    checked(result, "listing tcx programs")
    return list(zip(programs, links))[:struct.unpack_from("I", filled, 24)[0]]


def has_tcx() -> bool:
    return _query(socket.if_nametoindex("lo"), "ingress") is not None


def attached(host: Host) -> list[str]:
    """Every filter and program on every interface. Debian 12's bpftool does not list those of tcx."""
    found = []
    with host.entered():
        for index, name in socket.if_nameindex():
            for direction in TCX:
                found += [f"{name} {direction} tcx program {program}" for program, _ in _query(index, direction) or []]
                found += [f"{name} {direction} {line.split(' tag ')[0]}"
                          for line in run(["tc", "filter", "show", "dev", name, direction], check=False).splitlines()
                          if line.startswith("filter") and " handle " in line]
    return found


def remove_all(host: Host) -> None:
    """Clears eth0, as the clean-up of a network plugin does."""
    host.run("tc", "qdisc", "del", "dev", "eth0", "clsact", check=False)
    with host.entered():
        index = socket.if_nametoindex("eth0")
        for direction, kind in TCX.items():
            for program, link in _query(index, direction) or []:
                handle = checked(_bpf(LINK_GET_FD if link else PROG_GET_FD, struct.pack("I", link or program))[0],
                                 "opening a tcx program")
                result, _ = _bpf(LINK_DETACH, struct.pack("I", handle)) if link else \
                    _bpf(PROG_DETACH, struct.pack("III", index, handle, kind))
                checked(result, "detaching a tcx program")
                os.close(handle)
