"""The witness: requests of a cluster whose key it has, and the TCP messages of corosync-qdevice."""
import base64
import hmac
import pathlib
import socket
import struct

from .inputs import Inputs, kept
from .target import PROGRAM, Target, exchange

PORT = 5403


class Witness(Target):
    proof = ("answered", "ignored", "qnetd answered")

    def __init__(self, random):
        super().__init__(random)
        self.key, self.number = random.randbytes(32), 0
        pathlib.Path("keys").write_text(f"fuzz {base64.b64encode(self.key).decode()}\n")
        self.start(PROGRAM, "witness", "--state", "state", "--key", "keys", "--no-code", "--plain")
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.connect(("127.0.0.1", PORT))
        self.socket.settimeout(1)
        self.wait(self.serves, "the witness does not start")

        def message(kind, *options):
            body = b"".join(struct.pack(">HH", option, len(value)) + value for option, value in options)
            return struct.pack(">HI", kind, len(body)) + body

        one, node = struct.pack(">I", 1), (17, struct.pack(">HHI", 9, 4, 1))
        ring = (13, struct.pack(">IQ", 1, 4))
        greeting = message(0, (0, one), (1, b"fuzz"))
        session = greeting + message(3, (0, one), (9, one), (11, b"\0\1"), (12, struct.pack(">I", 8000)),
                                     (21, b"\1" + bytes(4)), ring)
        lists = b"".join(message(10, (0, one), (18, bytes([kind])), ring, node) for kind in (0, 2, 3))
        self.inputs = Inputs(random, [session + lists + message(12, (0, one))],
                             [greeting + seed for seed in kept("witness")])

    def request(self):
        self.number += 1
        cluster = hmac.digest(self.key, b"buoy witness 1, cluster", "sha256")[:16]
        return b"BUOYW\1\1\0" + cluster + struct.pack("<QQQIiBB6x", self.number, 0, 0, 1, 1000, 0, 1)

    def sign(self, text):
        return text + hmac.digest(self.key, text, "sha256")[:16]

    def serves(self):
        return self.responses_before_a_good_one() >= 0

    def responses_before_a_good_one(self):
        good, count = self.request(), 0
        self.socket.send(self.sign(good))
        while self.socket.recv(1 << 16)[24:32] != good[24:32]:
            count += 1
        return count

    def send(self):
        if self.random.randrange(2):
            self.last = self.inputs.next()
            return "qnetd answered" if exchange(PORT, self.last) else "qnetd closed"
        self.last = self.sign(self.inputs.damaged(self.request()))
        self.socket.send(self.last)
        self.socket.settimeout(60)
        return "answered" if self.responses_before_a_good_one() else "ignored"
