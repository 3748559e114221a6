"""The balancer's HTTP/3: the bytes of streams in real connections, and damaged datagrams."""
from http3.h3client import Connection
from http3.loop import SOCKETS, finish, wait

from .balancer import Balancer
from .inputs import Inputs, kept


class Http3(Balancer):
    proof = ("200", "error")

    def __init__(self, random):
        self.connection = None
        super().__init__(random)

        def headers(method):
            section = b"\0\0" + method + b"\xd7\xc1\x50\x01a\x55\x06b=YQ=="
            return bytes([1, len(section)]) + section

        self.inputs = Inputs(random, [headers(b"\xd1"), headers(b"\xd4") + b'\0\x08{"a":[]}'], kept("http3"))

    def serves(self):
        return super().serves() and str(self.fresh().get()) == "200 good"

    def fresh(self):
        if self.connection:
            self.connection.close()
        if self.connection and self.connection.socket.fileno() >= 0:
            SOCKETS.unregister(self.connection.socket).fileobj.close()
        self.connection = Connection(8003)
        return self.connection

    def send(self):
        connection = self.fresh() if self.connection.end else self.connection
        self.last, way = self.inputs.next(), self.random.randrange(10)
        if way == 0:
            return self.send_datagrams(connection)
        if way == 1:
            return self.send_one_way(connection)
        response = finish(connection.send(self.last))
        return response.headers.get(":status", "error")

    def send_one_way(self, connection):
        """As a new stream, or on the control stream or one of QPACK. A request behind it shows what came of it."""
        http, quic = connection.http, connection.quic
        wait(lambda: connection.is_open or connection.end)
        quic.send_stream_data(self.random.choice([
            quic.get_next_available_stream_id(is_unidirectional=True), http._local_control_stream_id,
            http._local_encoder_stream_id, http._local_decoder_stream_id]), self.last)
        finish(connection.send(self.inputs.examples[0]))
        self.fresh()
        return "one-way stream"

    def send_datagrams(self, connection):
        """What stands before the encryption: a first packet with a token, and one of an open connection."""
        first = b"\xc0\0\0\0\1\x08" + bytes(range(8)) + b"\0\x28" + bytes(40) + b"\x44\x80"
        for start in first, b"\x40" + connection.quic._peer_cid.cid:
            self.last = self.inputs.damaged(start).ljust(1200, b"\0")[:1400]
            connection.socket.send(self.last)
        return "datagram"
