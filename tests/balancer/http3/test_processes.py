"""Starts, reloads and crashes."""
import contextlib
import os
import pathlib
import signal
import socket

import pytest

from .balancer import PORT, Balancer, frontend
from .h3client import ORDERLY, Connection
from .loop import finish, wait


@pytest.mark.parametrize("way", ["-sf", "-x", "-W", "noreuseport", "chroot"])
def test_reload_fails_no_request(origin, way):
    settings = {"noreuseport": "noreuseport", "chroot": "chroot .\nuid 65534"}.get(way, "")
    with contextlib.ExitStack() as stack:
        old = stack.enter_context(Balancer(settings=settings, arguments=["-W"] * (way == "-W")))
        busy = Connection(PORT)
        worker, request, release = int(busy.get("/pid").body), busy.ask("/held"), origin.next_held()
        if way == "-W":
            old.process.send_signal(signal.SIGUSR2)
        else:
            stack.enter_context(Balancer(
                settings=f"{settings}\nnbthread 3", arguments=[*["-x", "sock"] * (way == "-x"), "-sf", f"{old.pid}"]))
        wait(lambda: busy.http.goaway)
        old.logs(f"Proxy f{PORT} stopped")
        assert worker not in {int(Connection(PORT).get("/pid").body) for _ in range(6)}
        busy.rebind()
        busy.quic.send_ping(0)
        release.set()
        assert (finish(request).end, request.headers[":status"]) == ("done", "200")
        busy.close()
        wait(lambda: old.process.poll() == 0 or not os.path.exists(f"/proc/{worker}"))


def test_soft_stop_finishes_handshakes_and_refuses_new_ones(origin):
    with Balancer() as balancer:
        (begun := Connection(PORT)).transmit()
        begun.transmit = lambda: None
        wait(lambda: balancer.metric("half_open_connections"))
        balancer.process.send_signal(signal.SIGUSR1)
        balancer.logs(f"Proxy f{PORT} stopped")
        assert Connection(PORT).get().end == "close 0x2"
        del begun.transmit
        request, release = begun.ask("/held"), origin.next_held()
        wait(lambda: begun.http.goaway == 4)
        assert begun.get().end == "reset 0x10b"
        release.set()
        assert (finish(request).end, finish(begun).end, balancer.process.wait(30)) == ("done", ORDERLY, 0)


def token_at(host, connection):
    with socket.socket(type=socket.SOCK_DGRAM) as stranger:
        stranger.settimeout(30)
        stranger.connect((host, PORT))
        stranger.send(cause := b"\x40" + connection.quic._peer_cid.cid + bytes(20))
        assert len(reset := stranger.recv(2048)) < len(cause)
        return reset[-16:]


@pytest.mark.parametrize("shared", [{"settings": "cluster-secret s"}, {"BUOY_QUIC_KEY_FILE": "other.pem"}, {}])
def test_another_node_resets_clients_with_a_shared_key(shared):
    with Balancer(BUOY_NODE_ID="258", **shared):
        (connection := Connection(PORT, "127.0.0.9")).get("/pid")
    ours = connection.quic._peer_cid
    assert (ours.cid[:6].hex(), len(ours.cid)) == ("b07900000102", 18)
    with Balancer(BUOY_NODE_ID="2", **shared):
        assert token_at("127.0.0.8", connection) != ours.stateless_reset_token
        assert (token_at("127.0.0.9", connection) == ours.stateless_reset_token) == bool(shared)
        assert not shared or connection.get().end == "reset"


def test_random_key_outlives_a_reload(origin):
    with Balancer() as old:
        (connection := Connection(PORT)).ask("/held")
        origin.next_held()
        new = Balancer(arguments=["-sf", f"{old.pid}"])
    with new:
        assert connection.get().end == "reset"


def test_client_that_waits_in_a_socket_of_the_daemon_is_served():
    with socket.socket(type=socket.SOCK_DGRAM) as held:
        held.bind(("127.0.0.1", PORT))
        (connection := Connection(PORT)).transmit()
        with Balancer(frontend(address="quic4@127.0.0.1"), inherits=[held.fileno()],
                      BUOY_LISTENER_FDS=f"{held.fileno()}"):
            assert connection.get("/pid").end == "done"


def test_taken_port_is_a_warning_and_a_floating_ip_may_be_absent():
    sections = frontend() + frontend(5001, address="quic4@192.0.2.1")
    with socket.socket(type=socket.SOCK_DGRAM) as other:
        other.bind(("", PORT))
        with Balancer(sections, "zero-warning", BUOY_FLOATING_IPS="192.0.2.1") as balancer:
            assert f"'bind quic4@:{PORT}' is ignored: cannot bind socket (Address already in use)" in balancer.output
            assert "010200C0:1389" in pathlib.Path("/proc/net/udp").read_text()


def test_limits_of_the_global_section():
    settings = """tune.quic.retry-threshold 1
        tune.quic.frontend.glitches-threshold 2
        tune.quic.fe.stream.max-total 3
        tune.quic.frontend.max-tx-mem 1k
        tune.quic.disable-udp-gso
        tune.quic.disable-tx-pacing"""
    with Balancer(settings=settings) as balancer:
        (silent := Connection(PORT)).transmit()
        silent.transmit = lambda: None
        wait(lambda: balancer.metric("half_open_connections"))
        connection = Connection(PORT)
        assert len(connection.get("/30000").body) == 30_000 and connection.quic._retry_count == 1
        assert finish(connection.send(b"")).end == "reset 0x10d" and connection.http.goaway is None
        connection.get("/pid")
        wait(lambda: connection.http.goaway)
        faulty = Connection(PORT)
        assert [finish(faulty.send(b"")).end for _ in range(2)] == ["reset 0x10d", "close 0x107"]
        del silent.transmit


def test_headers_may_be_as_long_as_the_buffer_allows():
    # GET https://a/ with a field "x" of 60,000 bytes, three times. The server's response repeats them.
    section = bytes.fromhex("0000d1d7c1500161") + (b"\x21x\x7f\xe1\xd3\x03" + b"~" * 60_000) * 3
    with Balancer(settings="tune.bufsize 262144"):
        response = finish(Connection(PORT).send(b"\x01\x80" + len(section).to_bytes(3) + section))
        assert response.body.count(b"~") == 180_000
