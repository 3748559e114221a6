"""Cases without BUOY_SPLICE: the unchanged files of examples/seed, and the parameter `protection`."""
import random
import socket
import struct
import time
from functools import partial

from lab.protection.bench import FRONT, Case, Lab
from lab.protection.peers import begin
from lab.protection.sites import Site
from lab.system import REPOSITORY

SEED = REPOSITORY / "examples/seed"
API_PORT, POSTGRESQL_PORT = 6443, 5432


def serve_names(site: Site, addresses: dict[str, str]) -> None:
    """A name server for the A records of single labels."""
    server = site.host.socket(site.address, socket.SOCK_DGRAM)
    server.bind((site.address, 53))

    def serve() -> None:
        while True:
            query, sender = server.recvfrom(1500)
            question = query[12:query.index(0, 12) + 5]
            address = addresses.get(question[1:1 + question[0]].decode()) if question[-4:-2] == b"\0\1" else None
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton(address) if address else b""
            server.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, bool(address), 0, 0) + question + record, sender)

    begin(serve)


def node_dies(lab: Lab) -> None:
    # The first site has the address of the example's name server.
    lab.client = lab.network.site()
    servers = {f"kube-mast0{number}": lab.network.site() for number in (1, 2, 3)}
    addresses = {name: site.address for name, site in servers.items()}
    serve_names(lab.client, addresses)
    for site in servers.values():
        lab.peers.serve(site.host, site.address, API_PORT)
    for node in lab.cluster.nodes:
        node.splice = None
        node.write("/etc/corosync/corosync.conf", (SEED / "corosync.conf").read_bytes())
        node.write("/etc/corosync/authkey", random.Random(0).randbytes(256))
        (node.root / "etc/corosync/authkey").chmod(0o400)
        node.write("/etc/haproxy/haproxy.cfg", (SEED / "haproxy.cfg").read_bytes())
        node.write("/etc/resolv.conf", f"nameserver {lab.client.address}\n".encode())
    lab.cluster.boot((SEED / "cluster.crm").read_text())
    busy = lab.streams(100, ("watch", "echo", "watch", "download", "upload"), API_PORT)
    lab.expect_protected(100)
    lab.cluster.failover()
    time.sleep(2)
    lab.expect_intact("after the node's death", busy)


def setting(value: str, protected: tuple[str, ...], lab: Lab) -> None:
    """PostgreSQL judges its clients by address, so `auto` must not show it the floating IP."""
    cluster = lab.cluster
    lab.sites()
    lab.peers.serve(lab.server.host, lab.server.address, POSTGRESQL_PORT)
    for node in cluster.nodes:
        node.splice = None
    targets = {"app": lab.target, "database": f"{lab.server.address}:{POSTGRESQL_PORT}"}
    cluster.start([cluster.listen(name, FRONT + i, target) for i, (name, target) in enumerate(targets.items())],
                  f"protection={value}" * (value != "default"))
    connections = lab.connect(1, FRONT) + lab.connect(1, FRONT + 1)
    for name, connection in zip(targets, connections):
        seen = connection.server.socket.getpeername()[0]
        lab.check((seen == lab.network.floating) == (name in protected), f"the server of {name} sees {seen}")
    lab.allow_protection(2)
    found = cluster.protected()[0]
    lab.check(found == len(protected), f"{found} connections are protected, expected {len(protected)}")
    lab.expect_reason()
    lab.expect_alive("at the end", connections)


SETTINGS = {"on": ("app", "database"), "auto": ("app",), "kubernetes": (), "off": (), "default": ()}
CASES = [Case("example/node-dies", node_dies, True, interface="enp0s3.41"),
         *(Case(f"setting/{value}", partial(setting, value, protected), True) for value, protected in SETTINGS.items())]
