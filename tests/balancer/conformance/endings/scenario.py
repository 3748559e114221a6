"""Runs the client and the server of one case. Its ending happens when they reach its phase."""

import contextlib
import socket
import threading
import time
from collections.abc import Callable

from .balancer import Balancer
from .cases import COMMANDS, FRONT_PORTS, SERVER_PORTS, TIMEOUT_MS, Case
from .peers import PATIENCE, PEERS, Ended, Peer, Refused

PAUSE = 2 * TIMEOUT_MS / 1000

# No event tells a peer that the balancer has seen the other peer's act.
SETTLE = 0.5
PART = b"12345"
PARTIAL_TLS_HELLO = b"\x16\x03\x01\x02\x00\x01"


def spawn(work: Callable[..., object], *arguments: object) -> threading.Thread:
    def until_ended() -> None:
        with contextlib.suppress(OSError):
            work(*arguments)

    thread = threading.Thread(target=until_ended, daemon=True)
    thread.start()
    return thread


class Scenario:
    def __init__(self, case: Case, number: int, balancer: Balancer) -> None:
        self.case, self.number, self.balancer = case, number, balancer
        self.runs = self.late_messages = 0
        self.expects_earlier = case.has_earlier_request
        self.arrived, self.acted, self.earlier_read = threading.Event(), threading.Event(), threading.Event()
        self.deaf, self.sent = threading.Event(), threading.Event()
        self.sockets: list[socket.socket] = []
        self.kept: Peer | None = None
        self.tunnels: list[threading.Thread] = []

    def run(self) -> dict[str, str]:
        try:
            self.listen()
            outcome = self.run_client()
            for tunnel in self.tunnels:
                tunnel.join(PATIENCE)
            if self.case.who != "server" or self.case.act == "pauses" or self.case.phase == "upload":
                time.sleep(2 * SETTLE)  # A request can still run after its client has left.
            late = {"late message": str(self.late_messages)} if self.case.phase == "tunnel" else {}
            return {"client": outcome, "runs": str(self.runs)} | late
        finally:
            self.acted.set()
            for each in self.sockets:
                with contextlib.suppress(OSError), each:
                    each.shutdown(socket.SHUT_RDWR)

    def reach(self, phase: str, peer: Peer) -> None:
        """The client's thread also acts for the operator. It acts once, and the server at each attempt."""
        case = self.case
        if phase != case.phase or self.acted.is_set():
            return
        if peer.is_client == (case.who == "server"):
            if not peer.is_client and phase in ("wait", "body", "tunnel"):
                self.acted.wait(PATIENCE)
            return
        if peer.is_client and phase in ("upload", "wait"):
            self.arrived.wait(PATIENCE)
        if peer.is_client or phase in ("upload", "headers", "body", "end", "tunnel"):
            time.sleep(SETTLE)  # The act must not overtake the bytes before it.
        elif phase == "wait" and case.method == "POST" and case.act != "pauses":
            time.sleep(SETTLE)  # The server works on it. A close at once would look like that of an idle connection.
        self.act(peer)
        if peer.is_client:
            time.sleep(PAUSE if case.act == "half-closes" and "timeout" in case.setting else SETTLE)
            self.acted.set()
        if case.act in ("closes", "resets", "cancels"):
            raise Ended

    def act(self, peer: Peer) -> None:
        if self.case.act == "pauses":
            time.sleep(PAUSE)
        elif self.case.act == "stops":
            self.balancer.stop_together()
        elif self.case.who == "operator":
            self.balancer.ask(COMMANDS[self.case.act].format(f"c{self.number}/a"))
        else:
            peer.end(self.case.act)

    def send_headers(self, peer: Peer, headers: bytes) -> None:
        if self.case.phase == "headers":
            peer.send(headers[:12])
            self.reach("headers", peer)
            headers = headers[12:]
        peer.send(headers)

    # The server.

    def listen(self) -> None:
        if self.case.row == "server resets: connect":
            return
        address, is_silent = ("127.0.0.1", SERVER_PORTS + self.number), self.case.phase == "connect"
        self.sockets.append(listener := socket.create_server(address, backlog=0 if is_silent else 9))
        if is_silent:
            self.sockets.append(socket.create_connection(address))  # A full backlog drops further SYNs.
        else:
            spawn(self.accept, listener)

    def accept(self, listener: socket.socket) -> None:
        while True:
            self.sockets.append(connection := listener.accept()[0])
            spawn(self.serve, connection)

    def serve(self, connection: socket.socket) -> None:
        if self.case.phase == "handshake":
            connection.recv(65536)
            return self.reach("handshake", Peer(connection, False))
        peer = PEERS[self.case.server](connection, False)
        try:
            self.serve_all(peer)
        finally:
            peer.end("closes")

    def serve_all(self, peer: Peer) -> None:
        while True:
            peer.read_headers()
            if self.expects_earlier:
                self.serve_earlier(peer)
            elif self.case.phase == "tunnel":
                return self.serve_tunnel(peer)
            else:
                with contextlib.suppress(Ended):
                    self.serve_request(peer)
            if self.case.server == "tcp":
                return

    def serve_earlier(self, peer: Peer) -> None:
        """The request that leaves its connections behind, or that fills the server."""
        self.expects_earlier, self.kept = False, peer
        if self.case.phase == "queue":
            self.arrived.set()
            self.acted.wait(PATIENCE)
        peer.send(peer.response(len(PART)))
        peer.write(PART, True)
        if self.case.phase != "queue":
            self.earlier_read.wait(PATIENCE)
        if self.case.history == "client kept":
            peer.end("closes")
        if self.case.crosses_close:
            time.sleep(SETTLE)  # The response is acknowledged first.
            peer.stop_hearing()
            self.deaf.set()
            self.sent.wait(PATIENCE)
            time.sleep(SETTLE)
            self.reach("arrival", peer)
            raise Ended
        self.reach("idle", peer)

    def serve_request(self, peer: Peer) -> None:
        is_first = not self.arrived.is_set()
        self.arrived.set()

        # Where a connection is left idle, this phase is the race with its close. A new connection escapes that.
        escapes = self.case.history in ("both kept", "server kept") and peer is not self.kept
        if self.case.phase == "arrival" and is_first and not escapes:
            self.reach("arrival", peer)
            raise Ended
        if self.case.method == "POST":
            peer.read(len(PART))
            self.reach("upload", peer)
            peer.read(len(PART))
        self.runs += 1
        self.reach("wait", peer)
        self.send_headers(peer, peer.response(2 * len(PART)))
        peer.write(PART)
        self.reach("body", peer)
        peer.write(PART, True)
        self.reach("end", peer)

    def serve_tunnel(self, peer: Peer) -> None:
        self.tunnels.append(threading.current_thread())
        self.runs += 1
        peer.send(peer.response(0, is_tunnel=True))
        peer.write(peer.read(len(PART)))
        self.reach("tunnel", peer)
        peer.write(PART)
        peer.read(len(PART))
        self.late_messages += 1

    # The client.

    def connect(self, protocol: str = "") -> Peer:
        self.sockets.append(connection := socket.create_connection(("127.0.0.1", FRONT_PORTS + self.number)))
        return PEERS[protocol or self.case.client](connection, True)

    def after_earlier(self) -> Peer:
        """Sends the earlier request, if the case has one, and gives the connection for its own."""
        case, expects_earlier = self.case, self.expects_earlier
        peer = self.connect()
        if not expects_earlier:
            return peer
        peer.send(peer.request("GET", 0))
        if case.phase == "queue":
            self.arrived.wait(PATIENCE)
            if case.client == "tcp":
                peer.end("half-closes")  # Its place is free once the server has closed too.
            return self.connect()
        if (peer.read_headers(), peer.read(len(PART))) != ("200", PART):
            raise RuntimeError(f"the earlier request failed in {case}")
        self.earlier_read.set()
        if case.crosses_close:
            self.deaf.wait(PATIENCE)
        if case.history == "server kept":
            peer.end("closes")
        if case.history != "both kept" or (case.who, case.phase) == ("server", "idle"):
            time.sleep(SETTLE)
        return self.connect() if case.history == "server kept" else peer

    def run_client(self) -> str:
        """Like curl, it repeats a request that was refused, or for which a kept connection gave no byte."""
        case = self.case
        has_tls = (case.who, case.phase) == ("client", "handshake")
        outcome = self.attempt(self.connect("tcp") if has_tls else self.after_earlier(), has_tls)
        was_kept = case.client == "h1" and case.history in ("both kept", "client kept")
        is_invited = outcome == "refused" or (outcome == "closed" and was_kept)
        has_left = case.who == "client" and case.act != "pauses"
        if is_invited and not has_left and case.act != "stops":
            return f"repeated, {self.attempt(self.connect())}"
        return outcome

    def attempt(self, peer: Peer, has_tls: bool = False) -> str:
        status = ""
        try:
            if has_tls:
                peer.send(PARTIAL_TLS_HELLO)
                self.reach("handshake", peer)
                peer.read(65536)
            self.send_request(peer)
            if (status := peer.read_headers()) not in ("200", "101"):
                return status
            self.read_body(peer)
            return f"{status} whole"
        except TimeoutError:
            return f"{status} silence".strip()
        except OSError as ending:
            return f"{status} cut" if status else "refused" if isinstance(ending, Refused) else "closed"

    def send_request(self, peer: Peer) -> None:
        case = self.case
        self.reach("idle", peer)
        has_body = case.method == "POST"
        headers = peer.request(case.method, 2 * len(PART) * has_body)

        # A request in one segment can always be retried. Otherwise that would depend on the timing.
        peer.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, case.phase not in ("headers", "upload"))
        self.send_headers(peer, headers)
        if has_body:
            peer.write(PART)
            self.reach("upload", peer)
            if (case.who, case.phase) == ("server", "upload"):
                time.sleep(3 * SETTLE if case.act != "pauses" else SETTLE)
            peer.write(PART, True)
        peer.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
        self.sent.set()
        for phase in "queue", "connect", "wait":
            self.reach(phase, peer)

    def read_body(self, peer: Peer) -> None:
        """In a tunnel both sides send a late message, after the ending."""
        case = self.case
        if case.phase == "tunnel":
            peer.write(PART)
        peer.read(len(PART))
        self.reach("body", peer)
        if case.phase == "tunnel":
            self.reach("tunnel", peer)
            # The side that has paused sends last: a closed socket would respond with a reset.
            time.sleep(PAUSE if case.who == "server" else SETTLE)
            peer.write(PART)
        peer.read(len(PART))
