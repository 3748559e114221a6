"""The switch, two clients and a server, each in a network namespace. It needs a /run of its own."""
import contextlib
import ctypes
import fcntl
import os
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor

from host import sh

FLOATING_IP, SERVER_IP = "192.168.4.20", "192.168.4.21"
HOSTS = {"server": SERVER_IP, "client": "192.168.4.29", "no-timestamps": "192.168.4.30"}
VLAN_TAG = struct.pack("!HH", 0x8100, 41)
TUNSETIFF, TUNSETOFFLOAD, TAP_WITH_VIRTIO_HEADER, CHECKSUM_AND_TSO = 0x400454CA, 0x400454D0, 0x5002, 7
VIRTIO_HEADER = struct.Struct("<BBHHHH")
TAG_AT = VIRTIO_HEADER.size + 12


def make() -> None:
    """The bridge `untagged` has the hosts. The bridge `tagged` carries the same segment as a VLAN."""
    sh("for bridge in untagged tagged; do ip link add $bridge up type bridge mcast_snooping 0; done")
    for number, (host, address) in enumerate(HOSTS.items()):
        # Without offloads on the last link the host's TCP verifies each checksum that a node has changed.
        sh(f"""ip netns add {host}
            ip link add host{number} up master untagged type veth peer name eth0 netns {host}
            ethtool -K host{number} tx off; ip netns exec {host} ethtool -K eth0 rx off
            ip -n {host} address add {address}/27 dev eth0; ip -n {host} link set eth0 up""")
    sh("ip netns exec no-timestamps sysctl -w net.ipv4.tcp_timestamps=0")
    access, trunk = _tap("access", "untagged"), _tap("trunk", "tagged")
    for arguments in (access, trunk, True), (trunk, access, False):
        threading.Thread(target=_carry, args=arguments, daemon=True).start()


def add_port(name: str, tagged: bool) -> None:
    """A port for a guest's card."""
    sh(f"ip tuntap add {name} mode tap vnet_hdr; ip link set {name} up master {'tagged' if tagged else 'untagged'}")


def new_socket(host: str) -> socket.socket:
    """A socket stays in the namespace where it was made, so one process can be all hosts."""
    def inside() -> socket.socket:
        with open(f"/run/netns/{host}") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), f"cannot enter the namespace {host}")
        return socket.socket()
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(inside).result()


def checksum_errors() -> int:
    """The segments with a wrong checksum that the hosts have received."""
    return sum(int(sh(f"ip netns exec {host} nstat -asz TcpInCsumErrors").split()[-2]) for host in HOSTS)


def _tap(name: str, bridge: str) -> int:
    """With a virtio header, so that large segments and open checksums pass as they are."""
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITH_VIRTIO_HEADER))
    fcntl.ioctl(tap, TUNSETOFFLOAD, CHECKSUM_AND_TSO)
    sh(f"ip link set {name} up master {bridge}")
    return tap


def _carry(source: int, sink: int, add_tag: bool) -> None:
    """Adds or removes the VLAN tag, so the host's kernel needs no 802.1Q."""
    shift = len(VLAN_TAG) if add_tag else -len(VLAN_TAG)
    while True:
        frame = os.read(source, 1 << 17)
        rest = frame[TAG_AT:]
        if add_tag or rest.startswith(VLAN_TAG):
            flags, gso, headers, size, start, offset = VIRTIO_HEADER.unpack_from(frame)
            header = VIRTIO_HEADER.pack(flags & 1, gso, headers and headers + shift, size, start and start + shift,
                                        offset)
            rest = VLAN_TAG + rest if add_tag else rest[len(VLAN_TAG):]
            # A switch may drop a frame.
            with contextlib.suppress(OSError):
                os.write(sink, header + frame[VIRTIO_HEADER.size:TAG_AT] + rest)
