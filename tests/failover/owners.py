"""Asks the segment who owns the floating IPs, by ARP or by neighbour solicitation."""
import contextlib
import socket
import struct
import time

from machines import PREFIX6, SEGMENTS

ARP, IPV6, ICMPV6, SOLICITATION, ADVERTISEMENT = 0x806, 0x86DD, 58, 135, 136
# The requests come from an address that no host has.
ASKER = 2


def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    return struct.pack("!H", 0xFFFF - (total % 0xFFFF or 0xFFFF))


class Probe:
    def __init__(self, address):
        self.is_ipv6 = ":" in address
        prefix = address.rpartition(".")[0]
        # A node answers for a routed address too, though no client asks.
        segment = next((i for i, (_, p) in enumerate(SEGMENTS) if p == prefix), 0)
        prefix = SEGMENTS[segment][1]
        self.wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        self.wire.bind((f"probe{segment}", IPV6 if self.is_ipv6 else ARP))
        self.wire.setblocking(False)
        mac = self.wire.getsockname()[4]
        if self.is_ipv6:
            self.address, self.asker, group = (
                socket.inet_pton(socket.AF_INET6, a) for a in (address, f"{PREFIX6}{ASKER}", "ff02::1:ff00:0"))
            group = group[:13] + self.address[13:]
            body = bytes(4) + self.address + b"\1\1" + mac
            head, length = bytes([SOLICITATION, 0]), len(body) + 4
            icmp = head + checksum(self.asker + group + struct.pack("!II", length, ICMPV6) + head + body) + body
            self.request = (b"\x33\x33" + group[12:] + mac + struct.pack("!HIHBB", IPV6, 6 << 28, length, ICMPV6, 255)
                            + self.asker + group + icmp)
        else:
            self.address, self.asker = socket.inet_aton(address), socket.inet_aton(f"{prefix}.{ASKER}")
            self.request = (b"\xff" * 6 + mac + struct.pack("!HHHBBH", ARP, 1, 0x800, 6, 4, 1)
                            + mac + self.asker + bytes(6) + self.address)

    def is_reply(self, frame):
        if self.is_ipv6:
            return (frame[38:55], frame[62:78]) == (self.asker + bytes([ADVERTISEMENT]), self.address)
        return (frame[20:22], frame[28:32], frame[38:42]) == (b"\0\2", self.address, self.asker)

    def replies(self):
        """The numbers of the nodes that have replied: the last byte of their MAC addresses."""
        nodes = set()
        with contextlib.suppress(BlockingIOError):
            while frame := self.wire.recv(128):
                if self.is_reply(frame):
                    nodes.add(frame[11])
        return sorted(nodes)


class Owners:
    def __init__(self, addresses):
        self.probes = {address: Probe(address) for address in addresses}
        self.history = {address: [] for address in addresses}  # [from, until, nodes], one entry for each change
        self.asked = None

    def probe(self):
        """Records the replies to the last request, and sends the next."""
        asked, self.asked = self.asked, time.monotonic()
        for address, probe in self.probes.items():
            nodes, history = probe.replies(), self.history[address]
            if history and history[-1][2] == nodes:
                history[-1][1] = self.asked
            elif asked:
                history.append([asked, self.asked, nodes])
            probe.wire.send(probe.request)

    def current(self):
        return [history[-1][2] if history else [] for history in self.history.values()]
