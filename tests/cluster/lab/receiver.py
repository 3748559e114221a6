"""A stand-in for a chat's webhook and for a heartbeat's service."""
import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from .network import Host
from .system import now, require

PORT, TOKEN = 8065, "s3cret-t0ken"


class Receiver:
    def __init__(self, host: Host, address: str, pem: Path | None = None) -> None:
        """With a key and its certificate in `pem`, it speaks TLS."""
        self.url = f"{'https' if pem else 'http'}://{address}:{PORT}/hooks/{TOKEN}"
        # The JSON of each POST that was accepted, and the time of each GET.
        self.messages: list[dict[str, Any]] = []
        self.heartbeats: list[float] = []
        # While this is clear, requests get no response, and they are lost.
        self.responds = threading.Event()
        self.responds.set()
        self.hanging = 0
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                if not receiver.responds.is_set():
                    receiver.hanging += 1
                    receiver.responds.wait()
                    return
                print(f"[{now():.1f}] {message['message']}", flush=True)
                receiver.messages.append(message)
                self.accept()

            def do_GET(self) -> None:
                receiver.heartbeats.append(now())
                self.accept()

            def accept(self) -> None:
                self.send_response(200)
                self.end_headers()

            def log_message(self, *_: Any, **__: Any) -> None:
                pass

        with host.entered():
            self._server = ThreadingHTTPServer((address, PORT), Handler)
        if pem:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(pem)
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()

    def states(self) -> list[str]:
        return [message["state"].upper() for message in self.messages]

    def next(self, seconds: float = 60) -> dict[str, Any]:
        """Waits for a message and takes it. No second one may have come."""
        require(seconds, lambda: self.messages, "a message arrives")
        message = self.messages.pop(0)
        assert not self.messages, f"one message was expected:\n{message['message']}\n{self.messages[0]['message']}"
        return message

    def close(self) -> None:
        self.responds.set()
        self._server.shutdown()
        self._server.server_close()
