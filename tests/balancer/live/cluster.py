"""Two daemons on machines of their own. The fuzzer has the address of the nodelist's third node."""
import collections
import contextlib
import hashlib
import hmac
import os
import pathlib
import re
import socket
import struct
import subprocess

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from .inputs import Inputs, kept
from .target import PATIENCE, PROGRAM, Target

RING, HEARTBEATS = 5405, 5415
ENVELOPE, NAME = 36, b"fuzz"
MACHINE = """
mount -t tmpfs t /run; mount -t tmpfs t /var/lib; mount -t tmpfs t /var/log; hostname lb$0; ip link set lo up
ip link add eth0 type veth peer name port$0 netns $1; nsenter -t $1 -n ip link set port$0 master lan up
ip link set eth0 up; ip address add 10.7.0.$0/24 dev eth0
exec setpriv --bounding-set -sys_nice "$2" cluster --config corosync.conf --authkey authkey
"""


def tag(key, data, length=32):
    return hmac.digest(key, data, "sha256")[:length]


class Cluster(Target):
    crypto = "crypto_cipher: none\n crypto_hash: none"

    def __init__(self, random):
        super().__init__(random)
        subprocess.run(["sh", "-ec", "ip link add lan up type bridge; ip address add 10.7.0.3/24 dev lan"], check=True)
        self.tap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, socket.htons(3))
        self.tap.setsockopt(socket.SOL_SOCKET, 33, 8 << 20)  # SO_RCVBUFFORCE
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("10.7.0.3", RING))
        self.secret, self.sent = random.randbytes(256), 0
        pathlib.Path("authkey").write_bytes(self.secret)
        os.chmod("authkey", 0o400)
        nodes = "".join(f" node {{\n  ring0_addr: 10.7.0.{n}\n  name: lb{n}\n  nodeid: {n}\n }}\n" for n in (1, 2, 3))
        pathlib.Path("corosync.conf").write_text(
            f"totem {{\n version: 2\n cluster_name: {NAME.decode()}\n token: 1000\n {self.crypto}\n}}\n"
            f"quorum {{\n provider: corosync_votequorum\n}}\nnodelist {{\n{nodes}}}\n")
        for node in "1", "2":
            self.start("unshare", "--mount", "--net", "--uts", "sh", "-ec", MACHINE, node, str(os.getpid()), PROGRAM)
        self.wait(self.serves, "the daemons form no cluster", pause=0.1)

    def tool(self, *words, text=""):
        return subprocess.run(["nsenter", "-t", str(self.processes[0].pid), "-m", "-n", "-u", PROGRAM, *words],
                              input=text, capture_output=True, text=True, timeout=PATIENCE).stdout

    def serves(self):
        return "Online: [ lb1 lb2 ]" in self.tool("crm_mon", "-1")

    def overheard(self, ports=(RING, HEARTBEATS)):
        """The datagrams that the daemons have sent to these ports since the last call, each with its node."""
        found = []
        with contextlib.suppress(BlockingIOError):
            while packet := self.tap.recv(1 << 16):
                is_udp = packet[0] == 0x45 and packet[9] == socket.IPPROTO_UDP
                if is_udp and packet[15] != 3 and int.from_bytes(packet[22:24], "big") in ports:
                    found.append((packet[15], packet[28:]))
        return found

    def deliver(self, datagram, port):
        """Sends to the first node, and never more than its socket holds."""
        self.socket.sendto(datagram, ("10.7.0.1", port))
        self.sent += 1 + len(datagram) // 2000
        if self.sent >= 20:
            self.sent, sockets = 0, pathlib.Path(f"/proc/{self.processes[0].pid}/net/udp")
            unread = re.compile(rf":{port:04X} \S+ \S+ \w+:0*[1-9A-F]")
            self.wait(lambda: not unread.search(sockets.read_text()), "the daemon does not read", pause=0.001)


class Ring(Cluster):
    """What the daemons say to each other, damaged, in a valid envelope of the third node."""
    proof = ("drop.malformed",)

    def __init__(self, random):
        super().__init__(random)
        self.by_kind = collections.defaultdict(lambda: collections.deque(maxlen=30))
        self.inputs, self.counter = Inputs(random, kept("ring")), 0
        self.listen()

    def listen(self):
        for _, datagram in self.overheard([RING]):
            self.header, message = datagram[:16], self.open(datagram)
            self.by_kind[message[:1]].append(message)

    def send(self):
        self.counter += 1
        if self.counter % 100 == 0:
            self.listen()
        message = self.random.choice(self.random.choice([self.inputs.examples, *self.by_kind.values()]))
        if self.random.randrange(4):
            message = message.replace(struct.pack("<I", self.random.choice([1, 2])), struct.pack("<I", 3), 1)
        # The heartbeat helper's datagrams have version 2, and a counter of their own.
        version, counter = self.random.choice([(1, self.counter)] * 9 + [(2, self.counter | 1 << 63)])
        header = self.header[:4] + bytes([version]) + self.header[5:] + struct.pack("<IQQ", 3, 1, counter)
        self.last = self.seal(header, self.inputs.damaged(message))
        if self.random.randrange(10) == 0:
            # The numbers stay, because a later incarnation would make all further inputs stale.
            self.last = (self.inputs.damaged(self.last[:16]).ljust(16)[:16] + self.last[16:ENVELOPE]
                         + self.inputs.damaged(self.last[ENVELOPE:]))
        self.deliver(self.last, RING)
        return "sent"

    def open(self, datagram):
        return datagram[ENVELOPE:]

    def seal(self, header, message):
        return header + message

    def counters(self):
        stats = self.tool("corosync-cmapctl", "-m", "stats")
        return {name: int(count) for name, count in re.findall(r"(drop\.\S+) \(\w+\) = (\d+)", stats)}


class KeyedRing(Ring):
    """The fuzzer has the key, or nothing but the check of the tag would see its inputs."""
    crypto = "crypto_cipher: aes256\n crypto_hash: sha256"

    def key(self, purpose):
        """HKDF (RFC 5869), for one block."""
        return tag(tag(NAME, self.secret), b"buoy ring " + purpose + b"\1")

    def cipher(self):
        return Cipher(algorithms.AES(self.key(b"encryption")), modes.CBC(bytes(16)))

    def open(self, datagram):
        plain = self.cipher().decryptor().update(datagram[ENVELOPE:-hashlib.sha256().digest_size])
        return plain[16:-plain[-1]]

    def seal(self, header, message):
        padding = 16 - len(message) % 16
        text = header + self.cipher().encryptor().update(bytes(16) + message + bytes([padding]) * padding)
        return text + tag(self.key(b"authentication"), text)


class Heartbeat(Cluster):
    """The second node's heartbeats and reports of clients, damaged, and signed with its key from the ring."""
    proof = ("echoed",)
    # The time of sending in each input. The first node echoes it once it has accepted one.
    MARK = struct.pack(">Q", 0x0123456789)

    def __init__(self, random):
        super().__init__(random)
        self.tool("crm", "configure", text="property stonith-enabled=no startup-fencing=no\n"
                  "primitive address IPaddr2 params ip=10.7.0.20\ncommit\n")
        self.heard, self.number, self.echoes = [], 1 << 40, 0
        self.wait(self.find_key, "the second node sends no heartbeats")
        # The first status of a heartbeat begins with its resource.
        last = self.heartbeats()[-1][:-16]
        resource = last[27 + 13 * last[26]:][:4]
        reports = [b"BUOYC\0\0\0\2" + resource + seed[13:] for seed in kept("heartbeat") if seed[:5] == b"BUOYC"]
        self.inputs = Inputs(random, [last], reports + kept("heartbeat"))

    def heartbeats(self):
        """Those of the second node that have a status."""
        return [data for node, data in self.heard if node == 2 and data[:5] == b"BUOYS" and len(data) > 70]

    def find_key(self):
        self.heard += self.overheard()
        signed = self.heartbeats()
        keys = (key for _, data in self.heard for key in re.findall(rb"(?s)(?=\x06\x01(.{32}))", data))
        self.key = next((key for key in keys if signed and signed[-1][-16:] == tag(key, signed[-1][:-16], 16)), None)
        return self.key

    def send(self):
        self.number += 1
        if self.number % 100 == 0:
            self.count_echoes()
        text = self.inputs.next()
        if text.startswith(b"BUOYS"):
            sent_at = self.random.choice([self.MARK, self.MARK, text[17:25]])
            text = b"BUOYS" + struct.pack(">IQ", 2, self.number) + sent_at + text[25:]
        elif self.random.randrange(4) == 0:
            text = self.random.choice([b"BUOYQ", b"BUOYA"]) + text[:self.random.choice([9, 12, 24])]
        self.last = text if text[4:5] in b"QA" else text + tag(self.key, text, 16)
        self.deliver(self.last, HEARTBEATS)
        return "sent"

    def count_echoes(self):
        self.echoes += sum(node == 1 and self.MARK in data for node, data in self.overheard())
        return self.echoes

    def counters(self):
        self.number += 1
        text = b"BUOYS" + struct.pack(">IQ", 2, self.number) + self.MARK + bytes(2)
        self.deliver(text + tag(self.key, text, 16), HEARTBEATS)
        self.wait(self.count_echoes, "no heartbeat of the fuzzer is accepted")
        return {"echoed": self.echoes}
