"""A server that behaves as the request's path says, and notes how each of its connections ends."""

import contextlib
import socket
import ssl
import threading
import time

import h2.config
import h2.connection
import h2.events
import h2.exceptions
import h2.settings

from .cases import UPLOAD

CERTIFICATE = "closes.pem"


class Server:
    def __init__(self, protocol: str, port: int) -> None:
        self.protocol = protocol
        self.accepted = 0
        self.ends: list[str] = []
        self.uploaded = 0
        self.has_request = threading.Semaphore(0)
        self.listener = socket.create_server(("127.0.0.1", port))
        # A small buffer keeps the end of an upload in the balancer's socket.
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(CERTIFICATE)
        self.tls.set_alpn_protocols(["h2"] if "HTTP/2" in protocol else [])
        self.tls.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection = self.listener.accept()[0]
                self.accepted += 1
                threading.Thread(target=self._serve, args=(connection,), daemon=True).start()

    def _serve(self, connection: socket.socket) -> None:
        try:
            if "TLS" in self.protocol:
                connection = self.tls.wrap_socket(connection, server_side=True, suppress_ragged_eofs=False)
            end = self._http2(connection) if "HTTP/2" in self.protocol else self._http1(connection)
        except OSError:
            end = "an error"
        connection.close()
        self.ends.append(end)

    def _http1(self, connection: socket.socket) -> str:
        while received := connection.recv(65536):
            head, _, body = received.partition(b"\r\n\r\n")
            path = head.split()[1].decode()
            self.has_request.release()
            if path == "/silent":
                continue
            status = 503 if path == "/unavailable" else 200
            fields = "connection: close\r\n" if "close" in path else ""
            fields += f"content-length: {1 << 40 if path == '/endless' else 2}\r\n"
            connection.sendall(b"junk\r\n\r\n" if path == "/junk" else f"HTTP/1.1 {status} X\r\n{fields}\r\nok".encode())
            if path == "/closes":
                return "its own close"
            while path == "/endless":
                connection.sendall(bytes(65536))
            if path.startswith("/early"):
                self._read_upload(connection, len(body))
        return "the end"

    def _read_upload(self, connection: socket.socket, length: int) -> None:
        while length < UPLOAD and (received := connection.recv(16384)):
            length += len(received)
            time.sleep(0.001)
        self.uploaded += length == UPLOAD

    def _http2(self, connection: socket.socket) -> str:
        http = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False, header_encoding="ascii"))
        http.initiate_connection()
        http.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: 1 << 20})
        http.increment_flow_control_window(1 << 20)
        connection.sendall(http.data_to_send())
        length = 0
        while received := connection.recv(16384):
            for event in http.receive_data(received):
                if isinstance(event, h2.events.RequestReceived):
                    path = dict(event.headers)[":path"]
                    self.has_request.release()
                    self._respond(http, event.stream_id, path)
                    if path == "/closes":
                        http.close_connection()
                        connection.sendall(http.data_to_send())
                        return "its own close"
                elif isinstance(event, h2.events.DataReceived):
                    length += len(event.data)
                    self.uploaded += length == UPLOAD and bool(event.data)
                    with contextlib.suppress(h2.exceptions.ProtocolError, KeyError, ValueError):
                        http.increment_flow_control_window(len(event.data))
                        http.increment_flow_control_window(len(event.data), event.stream_id)
                    time.sleep(0.001)
            # What it has to say to a peer that has gone is of no interest.
            with contextlib.suppress(OSError):
                connection.sendall(http.data_to_send())
        return "the end"

    @staticmethod
    def _respond(http: h2.connection.H2Connection, stream: int, path: str) -> None:
        if path != "/silent":
            http.send_headers(stream, [(":status", "503" if path == "/unavailable" else "200")])
            http.send_data(stream, b"ok", end_stream=path != "/endless")
