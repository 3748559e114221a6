"""HTTP/3 for the client of `traffic`. Only the Python that has aioquic imports this."""
import asyncio
import contextlib
import importlib
import socket
import ssl
from typing import Any

QUIC, CONFIGURATION, HTTP = (importlib.import_module(f"aioquic.{name}")
                             for name in ("quic.connection", "quic.configuration", "h3.connection"))
GOAWAY, NO_ERROR = 7, 0x100


class Connection:
    """One request at a time. `body` fails when the connection or the request ends early."""

    def __init__(self, address: str, port: int) -> None:
        self._loop, self._server = asyncio.get_running_loop(), (address, port)
        self._socket = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.connect(self._server)
        self._socket.setblocking(False)
        self._quic = QUIC.QuicConnection(
            configuration=CONFIGURATION.QuicConfiguration(alpn_protocols=["h3"], verify_mode=ssl.CERT_NONE))
        self._quic.connect(self._server, self._loop.time())
        self._http = HTTP.H3Connection(self._quic)
        self._control, self._http._handle_control_frame = self._http._handle_control_frame, self._on_control
        self._timer = self._loop.call_soon(self._turn)
        self._loop.add_reader(self._socket, self._turn)
        self.body, self.is_leaving = asyncio.StreamReader(), False

    def ask(self, path: str) -> None:
        fields = {":method": "GET", ":scheme": "https", ":authority": "lab", ":path": path}
        self._http.send_headers(self._quic.get_next_available_stream_id(),
                                [(name.encode(), value.encode()) for name, value in fields.items()], True)
        self._turn()

    def close(self) -> None:
        self._quic.close(NO_ERROR)
        self._turn()

    def _on_control(self, kind: int, payload: bytes) -> None:
        self.is_leaving |= kind == GOAWAY
        self._control(kind, payload)

    def _turn(self) -> None:
        if self._socket.fileno() < 0:
            return
        quic, now, is_reset = self._quic, self._loop.time(), False
        with contextlib.suppress(OSError):
            while not (is_reset := (data := self._socket.recv(2048))[-16:] == quic._peer_cid.stateless_reset_token):
                quic.receive_datagram(data, self._server, now)
        quic.handle_timer(now)
        while event := quic.next_event():
            self._take(event)
        for data, _ in quic.datagrams_to_send(now):
            with contextlib.suppress(OSError):
                self._socket.send(data)
        self._timer.cancel()
        if is_reset or quic._close_event:
            self._loop.remove_reader(self._socket)
            self._socket.close()
            self.body.feed_eof()
        else:
            self._timer = self._loop.call_at(quic.get_timer(), self._turn)

    def _take(self, event: Any) -> None:
        if type(event).__name__ == "StreamReset":
            self.body.set_exception(ConnectionResetError())
        for part in self._http.handle_event(event):
            if hasattr(part, "data"):
                self.body.feed_data(part.data)
            elif part.headers[0] != (b":status", b"200"):
                self.body.set_exception(OSError("the status is not 200"))
