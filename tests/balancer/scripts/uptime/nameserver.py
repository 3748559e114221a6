"""A nameserver without TCP. The file `zone` has "fail", or the numbers of the SRV targets and perhaps "cut".

The name pN.test has the address 127.0.1.N.
"""
import socket
import struct
from pathlib import Path

server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 5353))
while True:
    query, client = server.recvfrom(512)
    question, zone = query[12:query.index(0, 12) + 5], Path("zone").read_bytes().split()
    kind, records = question[-3], []
    if kind == 33:
        records = [struct.pack(">3H", 0, 256, 9000) + b"\2p%b\4test\0" % n for n in zone if n.isdigit()]
    elif kind == 1 and b"fail" not in zone:
        records = [bytes([127, 0, 1, int(question[2:3])])]
    flags = 0x8182 if b"fail" in zone else 0x8380 if b"cut" in zone and kind == 33 else 0x8180
    answers = b"".join(struct.pack(">3HIH", 0xC00C, kind, 1, 5, len(data)) + data for data in records)
    server.sendto(query[:2] + struct.pack(">5H", flags, 1, len(records), 0, 0) + question + answers, client)
