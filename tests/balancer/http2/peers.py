"""An HTTP/2 client and a scripted server on python3-h2, and what starts the processes around them."""
import queue
import socket
import subprocess
import threading
import time
from pathlib import Path

import h2.config
import h2.connection
import h2.events
import h2.exceptions
import h2.settings

PATIENCE = 30
HOST = "127.0.0.1"
H2_PORT, H1_PORT, SERVER_PORT = 8000, 8001, 9000


def background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


def await_port(port):
    deadline = time.monotonic() + PATIENCE
    while not subprocess.check_output(["ss", "-Hltn", f"sport = :{port}"]):
        if time.monotonic() > deadline:
            raise TimeoutError(f"nothing listens on port {port}")
        time.sleep(0.05)


def start_balancer(command, lines="", server="proto h2"):
    Path("haproxy.cfg").write_text(f"""global
  nbthread 1
defaults
  mode http
  timeout connect 60s
  timeout client 60s
  timeout server 60s
listen l
  bind {HOST}:{H2_PORT} proto h2
  bind {HOST}:{H1_PORT}
  server s {HOST}:{SERVER_PORT} {server}
  {lines}
""")
    subprocess.Popen([*command, "-db", "-f", "haproxy.cfg"], stdout=subprocess.DEVNULL)
    await_port(H1_PORT)


class Stream:
    def __init__(self, peer, number):
        self.peer, self.number, self.events = peer, number, queue.Queue()

    def headers(self, *fields, end=False):
        self.peer.do(lambda c: c.send_headers(self.number, fields, end_stream=end))
        return self

    def data(self, body, end=False):
        self.peer.do(lambda c: c.send_data(self.number, body, end_stream=end))
        return self

    def reset(self, code):
        self.peer.do(lambda c: c.reset_stream(self.number, code))

    def next(self):
        return self.events.get(timeout=PATIENCE)

    def rest(self):
        """What arrives up to the stream's end or reset."""
        seen = [self.next()]
        while seen[-1] != "end" and not seen[-1].startswith("reset"):
            seen.append(self.next())
        return ", ".join(seen)


class Peer:
    """One end of a connection. A server calls serve(stream, headers) for each request."""

    def __init__(self, sock, serve=None):
        self.sock, self.serve, self.streams, self.lock = sock, serve, {}, threading.RLock()
        self.settled = threading.Event()
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connection = h2.connection.H2Connection(h2.config.H2Configuration(
            client_side=serve is None, header_encoding="latin1", validate_outbound_headers=False,
            normalize_outbound_headers=False, validate_inbound_headers=False))
        self.connection.local_settings = h2.settings.Settings(
            serve is None, {h2.settings.SettingCodes.ENABLE_CONNECT_PROTOCOL: 1} if serve else {})
        self.do(lambda c: c.initiate_connection())
        background(self._read)

    def do(self, *steps):
        """The frames of all steps leave in one segment."""
        with self.lock:
            results = [step(self.connection) for step in steps]
            self.sock.sendall(self.connection.data_to_send())
            return results[-1]

    def request(self, method, path, *fields, end=False):
        self.settled.wait(PATIENCE)
        with self.lock:
            stream = self._stream(self.connection.get_next_available_stream_id())
            return stream.headers(
                (":method", method), (":scheme", "http"), (":authority", "a.test"), (":path", path), *fields, end=end)

    def _stream(self, number):
        return self.streams.setdefault(number, Stream(self, number))

    def _read(self):
        try:
            while received := self.sock.recv(65536):
                for event in self.do(lambda c: c.receive_data(received)):
                    self._take(event)
        except (OSError, h2.exceptions.ProtocolError):
            pass

    def _take(self, event):
        if isinstance(event, h2.events.RemoteSettingsChanged):
            self.settled.set()
        elif isinstance(event, h2.events.RequestReceived):
            background(self.serve, self._stream(event.stream_id), dict(event.headers))
        elif isinstance(event, (h2.events.ResponseReceived, h2.events.TrailersReceived)):
            shown = [f"{name}={value}" for name, value in event.headers if name != "sec-websocket-accept"]
            self._stream(event.stream_id).events.put(f"[{' '.join(shown)}]")
        elif isinstance(event, h2.events.DataReceived) and event.data:
            self._stream(event.stream_id).events.put(repr(event.data))
        elif isinstance(event, h2.events.StreamEnded):
            self._stream(event.stream_id).events.put("end")
        elif isinstance(event, h2.events.StreamReset):
            self._stream(event.stream_id).events.put(f"reset {event.error_code.name}")


def client():
    return Peer(socket.create_connection((HOST, H2_PORT)))


def listen(each):
    """Calls each(socket) for every connection to the server's port."""
    listener = socket.create_server((HOST, SERVER_PORT))

    def accept():
        while True:
            background(each, listener.accept()[0])

    background(accept)
