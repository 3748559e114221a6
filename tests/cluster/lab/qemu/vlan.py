"""A segment as VLAN 41 of a second switch."""
import contextlib
import fcntl
import functools
import os
import struct
import threading

from ..network import Switch

VLAN_TAG = struct.pack("!HH", 0x8100, 41)
TUNSETIFF, TUNSETOFFLOAD, TAP_WITH_VIRTIO_HEADER, CHECKSUM_AND_TSO = 0x400454CA, 0x400454D0, 0x5002, 7
VIRTIO_HEADER = struct.Struct("<BBHHHH")
TAG_AT = VIRTIO_HEADER.size + 12


@functools.cache
def trunk(untagged: Switch) -> Switch:
    tagged = Switch(f"{untagged.name}-trunk")
    one, other = _tap(untagged), _tap(tagged)
    for arguments in (one, other, True), (other, one, False):
        threading.Thread(target=_carry, args=arguments, daemon=True).start()
    return tagged


def _tap(switch: Switch) -> int:
    """With a virtio header, so that large segments and open checksums pass as they are."""
    with switch.entered():
        tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"trunk", TAP_WITH_VIRTIO_HEADER))
    fcntl.ioctl(tap, TUNSETOFFLOAD, CHECKSUM_AND_TSO)
    switch.ip("link set trunk up master lan")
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
