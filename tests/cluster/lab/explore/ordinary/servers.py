"""Servers that say who they are and whom they see, and count each request. All sites speak HTTP/1.1 to them."""
import contextlib
import socket
import threading

from ...network import Host
from ...system import require
from .files import SERVERS


class Servers:
    def __init__(self, host: Host, port: int, floating: str) -> None:
        self.host, self.port, self.floating = host, port, floating
        self.requests: list[str] = []
        # A request for /held gets its response when this is set.
        self.released = threading.Event()
        self.waiting: set[socket.socket] = set()
        self._sockets: dict[str, set[socket.socket]] = {name: set() for name in SERVERS}
        host.ip(*(f"address add {address}/24 dev eth0" for address in SERVERS.values()))
        self.start("")

    def start(self, prefix: str) -> None:
        for name in (name for name in SERVERS if name.startswith(prefix)):
            with self.host.entered():
                listener = socket.create_server((SERVERS[name], self.port))
            # A health check sends nothing, and so costs no thread.
            listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 10)
            self._sockets[name].add(listener)
            threading.Thread(target=self._accept, args=[name, listener], daemon=True).start()

    def stop(self, prefix: str) -> None:
        for name in (name for name in SERVERS if name.startswith(prefix)):
            for one in self._sockets[name].copy():
                with contextlib.suppress(OSError):
                    one.shutdown(socket.SHUT_RDWR)

    def release(self) -> None:
        self.released.set()
        require(10, lambda: not self.waiting, "the held requests have their responses", 0.01)

    def _accept(self, name: str, listener: socket.socket) -> None:
        with listener, contextlib.suppress(OSError):
            while True:
                connection, (source, _) = listener.accept()
                self._sockets[name].add(connection)
                threading.Thread(target=self._serve, args=[name, connection, source], daemon=True).start()

    def _serve(self, name: str, connection: socket.socket, source: str) -> None:
        response = (f"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nx-server: {name}\r\n"
                    f"x-source: {'floating' if source == self.floating else 'node'}\r\n\r\n").encode()
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            path = ""
            for line in lines:
                if line.startswith(b"POST "):
                    path = line.split()[1].decode().rpartition("/")[2]
                elif line == b"\r\n":
                    self.requests.append(path)
                    if path.startswith("held"):
                        self.waiting.add(connection)
                        self.released.wait()
                    connection.sendall(response)
                    self.waiting.discard(connection)
        self.waiting.discard(connection)
        self._sockets[name].discard(connection)
