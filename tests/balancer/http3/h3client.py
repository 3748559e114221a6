#!/var/cache/buoy/aioquic/bin/python -B
"""An HTTP/3 client for tests, on aioquic (packages.sh installs it). It does not verify certificates.

As a program it keeps many connections busy, until its time is up or it gets SIGTERM. It prints JSON, a line each, with
"event" and "at" (time.monotonic):
  ready    every connection has had a response; with --wait: the server has acknowledged its request
  goaway   a connection was told to leave. As in a browser, its next request takes a new one
  ended    a connection ended, unless in order after a GOAWAY. "why" is "reset" (stateless), "timeout" or "close CODE"
  failed   a request got no whole response with status 200
  summary  the counts, the first lines of the bodies with their counts, and the longest request in seconds
"""
import argparse
import collections
import contextlib
import dataclasses
import json
import logging
import pathlib
import selectors
import signal
import socket
import ssl
import sys

from aioquic.buffer import Buffer
from aioquic.h3 import events as http_events
from aioquic.h3.connection import ErrorCode, FrameType, H3Connection
from aioquic.quic import events
from aioquic.quic.configuration import QuicConfiguration
from aioquic.quic.connection import QuicConnection

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from http3.loop import SOCKETS, connections, finish, now, turn

logging.disable()
ORDERLY = f"close {ErrorCode.H3_NO_ERROR:#x}"


@dataclasses.dataclass
class Response:
    stream: int
    begun: float = dataclasses.field(default_factory=now)
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytearray = dataclasses.field(default_factory=bytearray)
    # "done", "reset CODE", or why the connection ended.
    end: str = ""

    def __str__(self):
        return f"{self.headers[':status']} {self.body.decode()}".strip() if self.end == "done" else self.end


class Http(H3Connection):
    goaway = None

    def _check_content_length(self, stream):
        # aioquic does not know that a response to HEAD has no body.
        if stream.content_length:
            super()._check_content_length(stream)

    def _handle_control_frame(self, frame_type, frame_data):
        if frame_type == FrameType.GOAWAY:
            self.goaway = Buffer(data=frame_data).pull_uint_var()
        super()._handle_control_frame(frame_type, frame_data)


class Quic(QuicConnection):
    def _handle_stop_sending_frame(self, context, frame_type, buf):
        # A server repeats this frame until it is acknowledged (RFC 9000, 13.3). aioquic 1.2 fails on the second one.
        start = buf.tell()
        stream_id, code = buf.pull_uint_var(), buf.pull_uint_var()
        stream = self._streams.get(stream_id)
        if stream and stream.sender._reset_error_code is not None:
            self._events.append(events.StopSendingReceived(error_code=code, stream_id=stream_id))
        else:
            buf.seek(start)
            super()._handle_stop_sending_frame(context, frame_type, buf)


class Connection:
    """It makes progress only in turn() and wait(). Its socket is connected, so a reply from another address is lost."""
    # The path drops longer datagrams from the server, without an ICMP error.
    path_limit = 2048
    longest_received = 0

    def __init__(self, port, host="127.0.0.1", source=None, certificate=None, **settings):
        configuration = QuicConfiguration(
            **{"alpn_protocols": ["h3"], "server_name": "site", "verify_mode": ssl.CERT_NONE, **settings})
        if certificate:
            configuration.load_cert_chain(certificate, certificate)
        self.server, self.socket, self.end, self.is_open, self.pending = (host, port), None, "", False, {}
        self.quic = Quic(configuration=configuration)
        self.quic.connect(self.server, now())
        self.http, self.due = Http(self.quic), 0
        # The streams that got STOP_SENDING.
        self.stopped = set()
        self.rebind(source)

    def rebind(self, source=None):
        """Goes on from another port, as behind a NAT."""
        fresh = socket.socket(socket.AF_INET6 if ":" in self.server[0] else socket.AF_INET, socket.SOCK_DGRAM)
        fresh.bind(source or ("", 0))
        fresh.connect(self.server)
        fresh.setblocking(False)
        if self.socket:
            SOCKETS.unregister(self.socket).fileobj.close()
        self.socket = fresh
        SOCKETS.register(fresh, selectors.EVENT_READ, self)

    def ask(self, path="/", body=b"", headers=(), method=None, end=True):
        response = self.send(b"", end=False)
        fields = [(":method", method or ("POST" if body else "GET")), (":scheme", "https"), (":authority", "site"),
                  (":path", path), *headers]
        self.http.send_headers(response.stream, [(n.encode(), v.encode()) for n, v in fields], end and not body)
        if body:
            self.http.send_data(response.stream, body, end)
        return response

    def send(self, data, end=True):
        """A request stream with these bytes."""
        response = Response(self.quic.get_next_available_stream_id(), end=self.end)
        self.pending[response.stream], self.due = response, 0
        self.quic.send_stream_data(response.stream, data, end)
        return response

    def get(self, *arguments, **options):
        return finish(self.ask(*arguments, **options))

    @property
    def is_acknowledged(self):
        """The server has all that was sent."""
        return self.quic._handshake_confirmed and not self.quic._loss.bytes_in_flight and all(
            stream.sender.buffer_is_empty for stream in self.quic._streams.values())

    def close(self):
        if not self.end:
            self.quic.close(ErrorCode.H3_NO_ERROR)
            self.transmit()

    def receive(self):
        # Like a browser, it does not believe ICMP errors.
        with contextlib.suppress(OSError):
            while not self.end and not self.quic._close_event:
                data, self.due = self.socket.recv(2048), 0
                if len(data) > self.path_limit:
                    continue
                self.longest_received = max(self.longest_received, len(data))
                if data[-16:] == self.quic._peer_cid.stateless_reset_token:
                    self._end("reset")
                else:
                    self.quic.receive_datagram(data, self.server, now())

    def transmit(self):
        if self.end:
            return
        if self.quic.get_timer() <= now():
            self.quic.handle_timer(now())
        while event := self.quic.next_event():
            self._take(event)
        for data, _ in self.quic.datagrams_to_send(now()):
            with contextlib.suppress(OSError):
                self.socket.send(data)
        self.due = self.quic.get_timer()
        if closed := self.quic._close_event:
            self._end("timeout" if closed.reason_phrase == "Idle timeout" else f"close {closed.error_code:#x}")

    def _take(self, event):
        self.is_open |= isinstance(event, events.HandshakeCompleted)
        if isinstance(event, events.StopSendingReceived):
            self.stopped.add(event.stream_id)
        if isinstance(event, events.StreamReset) and event.stream_id in self.pending:
            self.pending.pop(event.stream_id).end = f"reset {event.error_code:#x}"
        for part in self.http.handle_event(event):
            if response := self.pending.get(part.stream_id):
                if isinstance(part, http_events.HeadersReceived):
                    response.headers.update((name.decode(), value.decode()) for name, value in part.headers)
                else:
                    response.body += part.data
                if part.stream_ended:
                    self.pending.pop(part.stream_id).end = "done"

    def _end(self, why):
        while event := self.quic.next_event():
            self._take(event)
        self.end = why
        SOCKETS.unregister(self.socket).fileobj.close()
        for response in self.pending.values():
            response.end = why


class Crowd:
    """Clients with one request at a time each."""

    def __init__(self, options):
        self.options, self.is_stopping, self.longest = options, False, 0.0
        self.counts = collections.Counter(responses=0, failed=0, ended=0, resets=0, goaway=0, connections=0)
        self.bodies, self.open, self.ready = collections.Counter(), [], set()

    def report(self, event, **facts):
        self.counts.update([event] if event in self.counts else [])
        print(json.dumps({"event": event, "at": now(), **facts}), flush=True)

    def client(self, number):
        """Yields whenever it waits."""
        connection, options = None, self.options
        while not self.is_stopping:
            # A round over all clients can take seconds. A real one would have read its socket meanwhile.
            if connection:
                connection.receive()
                connection.transmit()
            if not connection or connection.end or connection.http.goaway is not None:
                if connection and connection.http.goaway is not None:
                    self.report("goaway", client=number)
                self.open.append((number, connection := Connection(options.port, options.host)))
                self.counts["connections"] += 1
            response = connection.ask(options.path, bytes(options.upload))
            connection.transmit()
            while not response.end and now() < response.begun + options.patience:
                if options.wait and self.is_stopping:
                    return
                if options.wait and number not in self.ready and connection.is_acknowledged:
                    self.note_ready(number)
                yield
            self.note(number, response)
            if options.wait:
                return
            again = now() + options.pause
            while now() < again and not self.is_stopping:
                yield

    def note(self, number, response):
        self.longest = max(self.longest, now() - response.begun)
        if response.end == "done" and response.headers[":status"] == "200":
            self.counts["responses"] += 1
            self.bodies[response.body[:60].decode("latin1").partition("\n")[0]] += 1
            self.note_ready(number)
        else:
            self.report("failed", client=number, why=response.end or "no response",
                        status=response.headers.get(":status"))

    def note_ready(self, number):
        if number not in self.ready:
            self.ready.add(number)
            if len(self.ready) == self.options.connections:
                self.report("ready")

    def run(self):
        signal.signal(signal.SIGTERM, lambda *_: setattr(self, "is_stopping", True))
        clients, end = [self.client(number) for number in range(self.options.connections)], now() + self.options.seconds
        while clients := [client for client in clients if next(client, "over") != "over"]:
            turn()
            self.is_stopping |= now() > end
            for number, connection in [entry for entry in self.open if entry[1].end]:
                self.open.remove((number, connection))
                if connection.end != ORDERLY or connection.http.goaway is None:
                    self.counts["resets"] += connection.end == "reset"
                    self.report("ended", client=number, why=connection.end)
        for connection in connections():
            connection.close()
        self.report("summary", **self.counts, bodies=self.bodies, longest=round(self.longest, 3))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("host", help="an IPv4 or IPv6 address")
    parser.add_argument("port", type=int)
    parser.add_argument("--path", default="/")
    parser.add_argument("--connections", type=int, default=1)
    parser.add_argument("--pause", type=float, default=0.2, help="seconds between a response and the next request")
    parser.add_argument("--wait", action="store_true", help="ask once, and wait silently for the response")
    parser.add_argument("--upload", type=int, default=0, help="POST so many bytes")
    parser.add_argument("--patience", type=float, default=60, help="seconds after which a request has failed")
    parser.add_argument("--seconds", type=float, default=600)
    Crowd(parser.parse_args()).run()
