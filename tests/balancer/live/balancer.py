"""The balancer as it is deployed, with the fuzzer as its client, server, agent or nameserver."""
import contextlib
import os
import pathlib
import re
import select
import shutil
import socket
import ssl
import struct
import subprocess

from .inputs import Inputs, kept
from .target import PROGRAM, Target, connect, exchange, read_all, say_all

GOOD = b"GET / HTTP/1.1\r\nhost: site\r\n\r\n"
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RESET, SETTINGS, GOAWAY = 0, 1, 3, 4, 7
END_STREAM, END_HEADERS = 1, 4


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def status_of(response):
    return response[9:12].decode("latin-1") or "closed"


class Balancer(Target):
    def __init__(self, random):
        super().__init__(random)
        for name in "haproxy.cfg", "spoe.cfg":
            shutil.copy(pathlib.Path(__file__).with_name(name), name)
        pathlib.Path("site.pem").write_bytes(subprocess.check_output(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=site -keyout -".split(),
            stderr=subprocess.DEVNULL))
        os.mkdir("empty")
        self.start(PROGRAM, "haproxy", "-db", "-f", "haproxy.cfg")
        self.wait(self.serves, "the balancer does not start")
        process = pathlib.Path(f"/proc/{self.processes[0].pid}")
        assert (process / "root").samefile("empty"), "the balancer has no chroot"
        assert "Uid:\t0\t" not in (process / "status").read_text(), "the balancer runs as root"

    def serves(self):
        return exchange(8000, GOOD).endswith(b"good")

    def exchange(self, port, data):
        self.last = data
        return exchange(port, data, self.random.randrange(len(data) + 1))


class Http1(Balancer):
    proof = ("200", "400")

    def __init__(self, random):
        super().__init__(random)
        self.inputs = Inputs(random, [
            GOOD * 3, b"GET /stats;csv HTTP/1.0\r\n\r\n", b"GET /metrics?scope=server HTTP/1.0\r\n\r\n",
            b"GET /old/x?a=%41+b HTTP/1.1\r\nhost: a\r\nauthorization: Basic YTpi\r\nuser-agent: a\r\n\r\n",
            b"GET /?a=%c3%a4 HTTP/1.1\r\nhost: a\r\ncookie: b=YQ==; s=one|YWJjZ\r\naccept-encoding: gzip;q=0.5\r\n"
            b"accept-language: de-CH,en;q=0.8\r\nx-forwarded-for: 192.0.2.1, ::1\r\n"
            b"authorization: Bearer e30.eyJzdWIiOiJhIn0.YQ\r\n\r\n",
            b'POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 17\r\nexpect: 100-continue\r\n\r\n{"a":[{"b":"c"}]}',
            b"POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n3;x\r\nb=1\r\n0\r\na: b\r\n\r\n",
        ], (seed[1:] for seed in kept("http1") if not seed[0] & 1))

    def send(self):
        return status_of(self.exchange(8000, self.inputs.next()))


class Http2(Balancer):
    proof = ("response", "error")

    def __init__(self, random):
        super().__init__(random)
        get, post = b"\x82\x86\x84\x41\x01a", b"\x83\x86\x84\x41\x01a"
        socket_request = b"\x02\x07CONNECT\x00\x09:protocol\x09websocket\x86\x04\x06/stats\x01\x01a"
        self.inputs = Inputs(random, [frame(SETTINGS, 0, 0) + frames for frames in (
            frame(HEADERS, END_STREAM | END_HEADERS, 1, get) + frame(HEADERS, END_STREAM | END_HEADERS, 3, get),
            frame(HEADERS, END_HEADERS, 1, post) + frame(DATA, END_STREAM, 1, b'{"a":[]}'),
            frame(HEADERS, END_HEADERS, 1, socket_request),
            frame(HEADERS, END_HEADERS, 1, post) + frame(RESET, 0, 1, bytes(4)),
        )], (seed[1:] for seed in kept("frames") if not seed[0] & 1))

    def send(self):
        self.last = PREFACE + self.inputs.next()
        with connect(8001) as peer, contextlib.suppress(ConnectionError):
            peer.sendall(self.last)
            # The end of the connection would cancel the requests, so they get a moment to reach their server.
            rest = peer.recv(1 << 16)
            select.select([peer], [], [], 0.005)
            say_all(peer, b"")
            return self.outcome(rest + read_all(peer))
        return "closed"

    @staticmethod
    def outcome(rest):
        while len(rest) >= 9:
            if rest[3] == HEADERS:
                return "response"
            if rest[3] == RESET or (rest[3] == GOAWAY and any(rest[13:17])):
                return "error"
            rest = rest[9 + int.from_bytes(rest[:3], "big"):]
        return "closed"


class Proxy(Balancer):
    proof = ("200", "closed")

    def __init__(self, random):
        super().__init__(random)
        signature = b"\r\n\r\n\0\r\nQUIT\n"
        self.inputs = Inputs(random, [
            b"PROXY TCP4 192.0.2.1 192.0.2.2 1111 2222\r\n", b"PROXY TCP6 ::1 2001:db8::2 1111 2222\r\n",
            signature + b"\x21\x11\0\x16" + bytes(12) + b"\x05\0\x02id\x02\0\x02ab",
            signature + b"\x21\x21\0\x24" + bytes(36), signature + b"\x21\x31\0\xd8" + bytes(216),
        ], kept("proxy"))

    def send(self):
        return status_of(self.exchange(8002, self.inputs.next() + GOOD))


class Tls(Balancer):
    """ClientHellos, which OpenSSL hands to our callbacks. Each name gets a certificate of its own."""
    proof = ("hello", "alert")

    def __init__(self, random):
        super().__init__(random)
        self.inputs = Inputs(random, [self.hello(ssl.TLSVersion.TLSv1_2), self.hello(ssl.TLSVersion.TLSv1_3)])

    def hello(self, version):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.maximum_version, written = version, ssl.MemoryBIO()
        context.set_alpn_protocols(["h2", "http/1.1"])
        with contextlib.suppress(ssl.SSLWantReadError):
            context.wrap_bio(ssl.MemoryBIO(), written, server_hostname="xn--bcher-kva.a.example.test").do_handshake()
        return written.read()

    def send(self):
        name = b"xn--bcher-kva.a.example.test"
        other = self.inputs.damaged(name).ljust(len(name), b".")[:len(name)]
        response = self.exchange(8003, self.inputs.next().replace(name, other))
        return {b"\x15": "alert", b"\x16": "hello"}.get(response[:1], "closed")


class Server(Balancer):
    """Sends a good request, and answers the balancer's connection with an input."""
    proof = ("200", "502")
    backend = ""

    def __init__(self, random, examples, others):
        self.listener = socket.create_server(("127.0.0.1", 9000))
        super().__init__(random)
        self.inputs, self.number = Inputs(random, examples, others), 0

    def send(self):
        self.number += 1
        with connect(8020) as client:
            method = self.random.choice(["GET", "GET", "GET", "HEAD"])
            client.sendall(f"{method} /{self.backend}/{self.number} HTTP/1.1\r\nhost: a\r\naccept-encoding: gzip\r\n"
                           "connection: close\r\n\r\n".encode())
            self.last = self.inputs.next()
            while self.listener in select.select([self.listener, client], [], [])[0]:
                with self.listener.accept()[0] as peer, contextlib.suppress(ConnectionError):
                    self.respond(peer)
            client.shutdown(socket.SHUT_WR)
            return status_of(read_all(client))

    def respond(self, peer):
        peer.recv(1 << 16)
        say_all(peer, self.last, self.random.randrange(len(self.last) + 1))
        # Closing with unread bytes would send a reset, which can overtake the input.
        select.select([peer], [], [], 0.005)
        with contextlib.suppress(BlockingIOError):
            peer.recv(1 << 16, socket.MSG_DONTWAIT)


class Http1Server(Server):
    backend = "http1"

    def __init__(self, random):
        super().__init__(random, [
            b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\ncontent-type: text/html\r\ncache-control: max-age=9, public\r\n"
            b'vary: accept-encoding\r\netag: W/"a"\r\nexpires: Tue, 05 Jan 2038 21:00:00 GMT\r\nage: 1\r\n\r\nok',
            b"HTTP/1.1 103 Early\r\nlink: </a>\r\n\r\nHTTP/1.1 302 Found\r\nlocation: http://a/\r\n"
            b"set-cookie: s=1; Path=/\r\nset-cookie: a=b\r\ntransfer-encoding: chunked\r\n\r\n"
            b"2\r\nok\r\n0\r\na: b\r\n\r\n",
        ], (seed[1:] for seed in kept("http1") if seed[0] & 1))


class Http2Server(Server):
    backend = "http2"

    def __init__(self, random):
        begin = frame(SETTINGS, 0, 0, b"\0\x03\0\0\0\x64") + frame(SETTINGS, 1, 0)
        super().__init__(random, [
            begin + frame(HEADERS, END_STREAM | END_HEADERS, 1, b"\x88"),
            begin + frame(HEADERS, END_HEADERS, 1, b"\x88\x5c\x012\x77\x03a=b") + frame(DATA, 0, 1, b"ok")
            + frame(HEADERS, END_STREAM | END_HEADERS, 1, b"\0\x01a\x01b")
            + frame(GOAWAY, 0, 0, b"\0\0\0\1" + bytes(4)),
        ], (seed[1:] for seed in kept("frames") if seed[0] & 1))


class FastCgi(Server):
    backend = "fastcgi"

    def __init__(self, random):
        def record(kind, content):
            return struct.pack(">BBHHH", 1, kind, 1, len(content), 0) + content

        output, errors, end = 6, 7, 3
        super().__init__(random, [
            record(output, head + b"\r\n\r\nok") + record(errors, b"warning") + record(end, bytes(8))
            for head in (b"Content-Length: 2", b"Status: 200 OK\r\nSet-Cookie: a=b", b"Location: http://a/")
        ], kept("fastcgi"))


class Spoe(Server):
    backend = "spoe"
    HELLO = b"\x65\0\0\0\1\0\0\x07version\x08\x032.0\x0emax-frame-size\x03\xf0\x10\x0ccapabilities\x08\x0apipelining"

    def __init__(self, random):
        set_variable = b"\x01\x03\x02\x01a"
        super().__init__(random, [
            set_variable + value for value in (b"\x08\x02ok", b"\x04\xff\xf0\xfe\x0e", b"\x06abcd", b"\x11", b"\x09\1a")
        ] + [b"\x02\x02\x02\x01a"], kept("spop"))

    def respond(self, peer):
        """The input is the actions of an ACK, or all that follows the hello, or it damages the hello."""
        def framed(data):
            return struct.pack(">I", len(data)) + data

        way = self.random.randrange(8)
        peer.recv(1 << 16)
        if way == 0:
            self.last = self.inputs.damaged(framed(self.HELLO))
            return say_all(peer, self.last)
        peer.sendall(framed(self.HELLO))
        # The stream's and the frame's number, which are integers of varying length.
        numbers = re.match(rb"(?s).{9}((?:[\0-\xef]|[\xf0-\xff][\x80-\xff]*[\0-\x7f]){2})", peer.recv(1 << 16))
        if numbers and way > 1:
            self.last = framed(b"\x67\0\0\0\1" + numbers[1] + self.last)
        say_all(peer, self.last)


class Dns(Balancer):
    proof = ("200", "502")
    NAME = b"\x01a\x04test\0"

    def __init__(self, random):
        self.server = socket.socket(type=socket.SOCK_DGRAM)
        self.server.bind(("127.0.0.1", 9000))
        super().__init__(random)

        def record(kind, data):
            return b"\xc0\x0c" + struct.pack(">HHIH", kind, 1, 9, len(data)) + data

        address, alias = record(1, bytes([192, 0, 2, 1])), record(5, b"\x01b\xc0\x0c")
        self.number, self.inputs = 0, Inputs(random, [
            b"\0\1\x81\x80" + struct.pack(">4H", 1, len(records), 0, 0) + self.NAME + b"\0\1\0\1" + b"".join(records)
            for records in ([address], [address, record(28, bytes(16))], [alias, address],
                            [record(33, b"\0\1\0\1\0\x50\xc0\x0c")])
        ], kept("dns"))

    def send(self):
        # A new name of the same length defeats the cache, and keeps the pointers of the input right.
        self.number += 1
        name = f"{self.number % 16 ** 5:05x}"
        self.last = self.inputs.next().replace(self.NAME, f"\1{name[0]}\4{name[1:]}\0".encode())
        with connect(8020) as client:
            client.sendall(f"GET /dns HTTP/1.0\r\nhost: {name[0]}.{name[1:]}\r\n\r\n".encode())
            while self.server in select.select([self.server, client], [], [])[0]:
                query, sender = self.server.recvfrom(512)
                # "No such name" ends the wait if the input is ignored.
                for response in self.last, b"\0\0\x81\x83\0\1" + bytes(6) + query[12:24]:
                    self.server.sendto(query[:2] + response[2:], sender)
            return status_of(read_all(client))


class Syslog(Balancer):
    """Messages for a log-forward section, which has threads of its own."""
    proof = ("forwarded",)

    def __init__(self, random):
        self.server = socket.socket(type=socket.SOCK_DGRAM)
        self.server.bind(("127.0.0.1", 9000))
        super().__init__(random)
        self.inputs = Inputs(random, [
            b"<13>Jan  5 21:00:00 host tag[1]: text", b"<13>1 2027-01-05T21:00:00.123456+01:00 host tag 1 id - text",
            b'<191>1 9999-12-31T23:59:59Z - - - - [a b="c\\]"][d] text',
        ])

    def send(self):
        self.last = self.inputs.next()
        self.server.sendto(self.last, ("127.0.0.1", 8030))
        self.exchange(8030, self.inputs.damaged(b"%d %s" % (len(self.last), self.last)) + self.last + b"\n")
        outcome = "nothing"
        while select.select([self.server], [], [], 0)[0]:
            outcome = self.server.recv(1 << 16) and "forwarded"
        return outcome
