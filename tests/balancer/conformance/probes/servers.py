"""Servers and other surroundings of the probes."""

import itertools
import socket
import ssl
import struct
import subprocess
import threading
from ipaddress import ip_address
from pathlib import Path

from engine import put

from .clients import head, message

OK = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok"
RESOLVERS = "resolvers r\n nameserver n 127.0.0.1:5353\n timeout resolve 300\n hold valid 300\n"


def must(command):
    subprocess.run(["sh", "-ec", command], check=True, capture_output=True)


def thread(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def serve_on(family, address, serve):
    listener = socket.socket(family)
    listener.bind(address)
    listener.listen(999)

    def one(c):
        with c:
            serve(c)

    def accept():
        while True:
            thread(one, listener.accept()[0])

    thread(accept)


def server(port, serve):
    serve_on(socket.AF_INET, ("127.0.0.1", port), serve)


def body(data, more=b"", code=200):
    return b"HTTP/1.1 %d OK\r\n%bcontent-length: %d\r\n\r\n%b" % (code, more, len(data), data)


def web(port, answer=lambda received: OK):
    """An HTTP server. It never responds to /hold."""

    def serve(c):
        while received := message(c):
            if b" /hold" not in received:
                c.sendall(answer(received))

    server(port, serve)


def mirror():
    web(9000, body)


def named(*ports):
    for port in ports:
        web(port, lambda _, port=port: body(b"%d" % port))


def numbered(port=9000, more=lambda received: b""):
    """Each response names its connection."""
    numbers = itertools.count(1)

    def serve(c):
        n = next(numbers)
        while received := head(c):
            c.sendall(body(b"%d" % n, more(received)))

    server(port, serve)


def echo(c):
    while data := c.recv(65536):
        c.sendall(data)


def certificate(name="localhost", options="", key="ec -pkeyopt ec_paramgen_curve:P-256"):
    """Writes NAME.pem. Its two parts also stay in the files c and k."""
    must(f'openssl req -x509 -newkey {key} -nodes -keyout k -out c -subj "/CN={name}" {options}')
    must(f'cat c k >"{name}.pem"')


def tls_context():
    """Its connections have the client's SNI in `asked`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("localhost.pem")
    context.sni_callback = lambda c, name, _: setattr(c, "asked", name)
    return context


def tls_server(port, serve, top=None, alpn=None):
    context = tls_context()
    if top:
        context.maximum_version = top
    if alpn:
        context.set_alpn_protocols(alpn)
    server(port, lambda c: serve(context.wrap_socket(c, server_side=True)))


def datagrams(address, answer, family=socket.AF_INET):
    listener = socket.socket(family, socket.SOCK_DGRAM)
    listener.bind(address)

    def serve():
        while True:
            data, sender = listener.recvfrom(65536)
            if reply := answer(data):
                listener.sendto(reply, sender)

    thread(serve)


def udp(port):
    got = []
    datagrams(("127.0.0.1", port), lambda data: got.append(data.decode("latin1")))
    return got


def dns_response(query, addresses=(), code=0):
    question = query[12 : query.index(0, 12) + 5]
    kind = question[-3]
    packed = [ip_address(address).packed for address in addresses if kind == (28 if ":" in address else 1)]
    records = b"".join(struct.pack(">HHHIH", 0xC00C, kind, 1, 1, len(data)) + data for data in packed)
    return query[:2] + struct.pack(">5H", 0x8180 | code, 1, len(packed), 0, 0) + question + records


def dns(addresses):
    datagrams(("127.0.0.1", 5353), lambda query: dns_response(query, addresses))


def black_hole():
    """An address in the probe's own network that never responds."""
    must("ip link add v0 type veth peer name v1; ip link set v0 up; ip link set v1 up; ip addr add 10.9.0.1/24 dev v0")
    must("ip neigh add 10.9.0.2 lladdr 02:00:00:00:00:09 dev v0")
    return "10.9.0.2:80"


def replace_file(path, text):
    """Only the probe's mount namespace sees the new text."""
    name = Path(path).name
    put(name, text)
    must(f"mount --bind {name} {path}")
