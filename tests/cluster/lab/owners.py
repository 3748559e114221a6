"""Asks a segment who owns a floating IP, by ARP or by neighbour solicitation."""
import contextlib
import itertools
import socket
import struct
import threading
import time
from collections.abc import Sequence

from .network import Host
from .system import now

ARP, IPV6, ICMPV6, SOLICITATION, ADVERTISEMENT = 0x806, 0x86DD, 58, 135, 136


def _checksum(data: bytes) -> bytes:
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    return struct.pack("!H", 0xFFFF - (total % 0xFFFF or 0xFFFF))


class Probe:
    """Give it a host of its own and an `asker` address that nobody has: replies must refresh no client's ARP cache."""

    def __init__(self, host: Host, interface: str, address: str, asker: str) -> None:
        self.is_ipv6 = ":" in address
        with host.entered():
            self.wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        self.wire.bind((interface, IPV6 if self.is_ipv6 else ARP))
        self.wire.setblocking(False)
        mac, family = self.wire.getsockname()[4], socket.AF_INET6 if self.is_ipv6 else socket.AF_INET
        self.address, self.asker = socket.inet_pton(family, address), socket.inet_pton(family, asker)
        if self.is_ipv6:
            group = socket.inet_pton(family, "ff02::1:ff00:0")[:13] + self.address[13:]
            body = bytes(4) + self.address + b"\1\1" + mac
            head, length = bytes([SOLICITATION, 0]), len(body) + 4
            icmp = head + _checksum(self.asker + group + struct.pack("!II", length, ICMPV6) + head + body) + body
            self.request = (b"\x33\x33" + group[12:] + mac + struct.pack("!HIHBB", IPV6, 6 << 28, length, ICMPV6, 255)
                            + self.asker + group + icmp)
        else:
            self.request = (b"\xff" * 6 + mac + struct.pack("!HHHBBH", ARP, 1, 0x800, 6, 4, 1)
                            + mac + self.asker + bytes(6) + self.address)

    def _is_reply(self, frame: bytes) -> bool:
        if self.is_ipv6:
            return (frame[38:55], frame[62:78]) == (self.asker + bytes([ADVERTISEMENT]), self.address)
        return (frame[20:22], frame[28:32], frame[38:42]) == (b"\0\2", self.address, self.asker)

    def replies(self) -> list[int]:
        """The numbers of the nodes that have replied since the last call: the last byte of their MAC addresses."""
        nodes = set()
        with contextlib.suppress(BlockingIOError):
            while frame := self.wire.recv(128):
                if self._is_reply(frame):
                    nodes.add(frame[11])
        return sorted(nodes)

    def ask(self, seconds: float = 0.1) -> list[int]:
        self.replies()
        self.wire.send(self.request)
        time.sleep(seconds)
        return self.replies()


class History:
    """Asks every 20 ms, for as long as the sandbox lives."""

    def __init__(self, probes: Sequence[Probe]) -> None:
        self._rounds = [(now(), [list[int]() for _ in probes])]
        threading.Thread(target=self._watch, args=[probes], daemon=True).start()

    def _watch(self, probes: Sequence[Probe]) -> None:
        while True:
            for probe in probes:
                probe.wire.send(probe.request)
            time.sleep(0.02)
            self._rounds.append((now(), [probe.replies() for probe in probes]))

    def current(self) -> list[list[int]]:
        """The owners of each address."""
        return self._rounds[-1][1]

    def others(self, owner: int, since: float) -> list[float]:
        """When another node than that one has answered."""
        return [at for at, owners in self._rounds if at > since and any(set(some) - {owner} for some in owners)]

    def overlap(self, since: float) -> float:
        """For how many seconds two nodes have answered, at the worst address."""
        return max(sum(end - start for (start, _), (end, owners) in itertools.pairwise(self._rounds)
                       if end > since and len(owners[i]) > 1) for i in range(len(self.current())))
