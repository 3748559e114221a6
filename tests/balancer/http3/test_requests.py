"""Requests, rules and bad clients, on one balancer."""
import csv
import pathlib
import re
import select
import socket
import subprocess

import pylsqpack
import pytest
from aioquic.quic.events import StopSendingReceived

from .balancer import PATTERN, PORT, Balancer, digest, frontend
from .h3client import ORDERLY, Connection
from .loop import finish, now, wait

V6, RETRY, VERIFY, RULED, FULL, BRIEF, TO_H2, IMPATIENT = range(5001, 5009)
REFUSED = "close 0x2"
FACTS = """http-request return content-type text/plain lf-string "%[req.ver] %[fc_http_major] %[quic_enabled] \
%[ssl_fc_alpn] %[src] %[dst] %[ssl_f_s_dn(cn)] %[ssl_fc_is_resumed] %[ssl_c_s_dn(cn)]" if { path /facts }
"""
# :method GET, :scheme https, :path /, :authority a
GET = bytes.fromhex("0108" "0000d1d7c1500161")
LONG_SECTION = GET[2:] + b"\x21x\x7f\x81\x80\x01" + b"a" * 16512
TOO_LONG = b"\x01\x80\0" + len(LONG_SECTION).to_bytes(2) + LONG_SECTION


@pytest.fixture(scope="module", autouse=True)
def balancer(origin):
    sections = [
        frontend(PORT, "crt other.pem", FACTS + "http-request deny if { path /denied }\n"
                 "http-request reject if { path /rejected }"),
        frontend(V6, "v4v6", FACTS, address="quic6@"),
        frontend(RETRY, "quic-force-retry quic-cc-algo bbr(10k)"),
        frontend(VERIFY, "verify required ca-file other.pem", FACTS),
        frontend(RULED, "", """stick-table type ip size 9 store conn_cnt,http_req_cnt,glitch_cnt
            quic-initial reject if { src 127.0.0.2 }
            quic-initial dgram-drop if { src 127.0.0.3 }
            quic-initial send-retry if { src 127.0.0.4 }
            tcp-request connection reject if { src 127.0.0.5 }
            tcp-request session reject if { src 127.0.0.6 }
            tcp-request connection track-sc0 src"""),
        frontend(IMPATIENT, "", "timeout client-fin 1\nhttp-request deny"),
        frontend(FULL, "maxconn 1"),
        frontend(BRIEF, "", "timeout http-keep-alive 1"),
        frontend(TO_H2, "", "use_backend h2\nbackend h2\nserver s 127.0.0.1:8002 proto h2\nfrontend inner\nbind :8002"),
    ]
    with Balancer("".join(sections), "tune.quic.frontend.max-streams-bidi 10") as started:
        yield started
        wait(lambda: started.metric("send_buffer_bytes") == 0)


@pytest.fixture(autouse=True)
def no_internal_error(balancer):
    yield
    assert "Internal error" not in balancer.output and balancer.process.poll() is None


@pytest.mark.parametrize("port, host, addresses", [
    (PORT, "127.0.0.9", "127.0.0.1 127.0.0.9"), (V6, "::1", "::1 ::1"),
    (V6, "127.0.0.9", "::ffff:127.0.0.1 ::ffff:127.0.0.9")])
def test_rules_see_the_connection(port, host, addresses):
    assert str(Connection(port, host).get("/facts")) == f"200 3.0 3 1 h3 {addresses} site 0"


def test_request_is_logged_and_counted(balancer):
    def counts():
        row = next(r for r in csv.DictReader(balancer.api("show stat").splitlines()) if r["# pxname"] == f"f{RETRY}")
        return [int(row[name]) for name in ("h3sess", "h3req", "h1req")]

    before, connection = counts(), Connection(RETRY, "127.0.0.9")
    assert "cookie: a=1; b=2" in str(connection.get("/echo", headers=[("cookie", "a=1"), ("cookie", "b=2")]))
    assert str(connection.get("/9", method="HEAD")) == "200"
    assert counts() == [before[0] + 1, before[1] + 2, 0] and connection.quic._retry_count == 1
    balancer.logs(f"127.0.0.1 127.0.0.9:{RETRY} f{RETRY}~ 200 -- GET https://site/echo HTTP/3.0")
    name = re.search(rf"(0x\w+)\[\d+]/f{RETRY} +ESTAB .* {connection.quic._peer_cid.cid.hex()}",
                     balancer.api("show quic"))
    assert "ms_bidi=10" in balancer.api(f"show quic {name[1]}")


@pytest.mark.parametrize("port", [PORT, RETRY, TO_H2])
def test_bodies_larger_than_the_windows_arrive_whole(port):
    connection, body = Connection(port, max_data=50_000, max_stream_data=20_000), PATTERN[:200_000]
    downloads = [connection.ask(f"/{len(body)}") for _ in range(2)]
    uploads = [connection.ask("/", body, headers) for headers in ([], [("content-length", f"{len(body)}")])]
    assert [digest(finish(r).body) for r in downloads] == [digest(body)] * 2
    assert [finish(r).body.decode() for r in uploads] == [digest(body)] * 2


@pytest.mark.parametrize("port", [PORT, TO_H2])
def test_ends_and_trailers_are_passed_on(port):
    connection = Connection(port)
    assert connection.get("/chunked").headers["x-sum"] == "3"
    assert str(connection.get("/unsized")) == "200 abc"
    assert str(connection.get("/cut")) == "reset 0x10c"
    upload = connection.ask("/", b"abc", end=False)
    connection.http.send_headers(upload.stream, [(b"x-sum", b"3")], end_stream=True)
    assert finish(upload).body.decode() == digest(b"abcx-sum: 3")


def test_refused_uploads_give_their_streams_and_credit_back():
    connection = Connection(IMPATIENT)
    assert {connection.get("/denied", bytes(20_000), end=False).headers[":status"] for _ in range(25)} == {"403"}


def test_stop_sending_is_repeated_until_it_is_acknowledged():
    connection = Connection(IMPATIENT)
    connection.get("/denied")
    upload = connection.ask("/denied", b"a", end=False)
    connection.transmit()
    # Like a client that gets no CPU time, it acknowledges nothing meanwhile.
    while sum(isinstance(event, StopSendingReceived) for event in connection.quic._events) < 2:
        assert select.select([connection.socket], [], [], 30)[0]
        connection.receive()
    assert finish(upload).headers[":status"] == "403" and connection.stopped == {upload.stream}
    assert connection.get("/denied").headers[":status"] == "403"


@pytest.mark.parametrize("port, path, status", [
    (PORT, "/denied", "403"), (PORT, "/facts", "200"), (PORT, "/early", "413"), (TO_H2, "/early", "413"),
    (PORT, "/crash", "502"), (PORT, None, "400")])
def test_upload_is_taken_to_its_end_after_an_early_response(port, path, status):
    """After STOP_SENDING, Chromium never reads the response."""
    connection, size = Connection(port), 300_000
    upload = connection.ask(path, b"a", end=False) if path else connection.send(TOO_LONG, end=False)
    assert finish(upload).headers[":status"] == status and not connection.stopped
    connection.quic.send_stream_data(upload.stream, b"\0\x80" + size.to_bytes(3) + bytes(size), end_stream=True)
    sender = connection.quic._streams[upload.stream].sender
    wait(lambda: sender.is_finished)
    assert not connection.stopped


def test_paused_download_holds_up_no_other():
    connection = Connection(RETRY, max_stream_data=5000)
    connection.quic._write_stream_limits = lambda **_: None
    paused = connection.ask("/1000000")
    wait(lambda: len(paused.body) > 4000)
    assert connection.get("/4000").body == PATTERN[:4000] and not paused.end


@pytest.mark.parametrize("how", ["stop_stream", "reset_stream", "close"])
def test_cancelled_request_is_logged_as_an_abort(balancer, origin, how):
    connection = Connection(PORT)
    request = connection.ask("/held", end=how != "reset_stream")
    origin.next_held()
    getattr(connection.quic, how)(*[request.stream, 0x10c] * (how != "close"))
    wait(lambda: re.search(r" C[HD] GET https://site/held", balancer.output))


@pytest.mark.parametrize("data, outcome", [
    (b"\x21\x01x" + GET, "done"), (b"", "reset 0x10d"), (b"\x01\x03\0\0\xd1", "reset 0x10e"),
    (b"\0\x01x", "close 0x105"), (GET[:-1], "close 0x106"), (b"\x01\x03\0\0\x80", "close 0x200")])
def test_bad_frames_get_their_error(data, outcome):
    connection = Connection(PORT)
    assert connection.get("/pid").end == "done"
    assert finish(connection.send(data)).end == outcome


def test_long_headers_get_400():
    assert finish(Connection(PORT).send(TOO_LONG)).headers[":status"] == "400"


@pytest.mark.parametrize("method", ["POST", "PATCH"])
def test_request_that_is_not_idempotent_gets_502_if_its_server_dies_over_it(method):
    connection = Connection(PORT)
    assert connection.get().headers[":status"] == "200"
    assert connection.get("/crash-later", method=method).headers[":status"] == "502"


@pytest.mark.parametrize("method", ["GET", "PUT"])
def test_only_requests_on_a_reused_connection_may_be_repeated(method):
    """Clients send a request again after H3_REQUEST_REJECTED, 0x10b. Each attempt uses up an idle connection."""
    connection = Connection(PORT)
    assert connection.get().headers[":status"] == "200"
    assert connection.get("/crash", method=method).end == "reset 0x10b"
    attempts = (connection.get("/crash", method=method) for _ in range(200))
    assert next(crashed for crashed in attempts if crashed.end != "reset 0x10b").headers[":status"] == "502"


def test_floods_and_reject_rules_end_the_connection(balancer):
    assert finish(Connection(PORT).send(b"\x21\0" * 20_000)).end == "close 0x107"
    balancer.logs("Guard h3-frames")
    assert Connection(PORT).get("/rejected").end == "close 0x107"


def test_name_chooses_the_certificate_and_the_runtime_api_changes_it(balancer):
    assert " other " in str(Connection(PORT, server_name="other").get("/facts"))
    for name in "other", "site":
        balancer.api(f"set ssl cert site.pem <<\n{pathlib.Path(name + '.pem').read_text()}")
        assert "Success" in balancer.api("commit ssl cert site.pem")
        assert f" {name} " in str(Connection(V6).get("/facts"))


def test_session_is_resumed():
    first, tickets = Connection(PORT), []
    first.quic.tls.new_session_ticket_cb = tickets.append
    assert str(Connection(PORT, session_ticket=wait(lambda: tickets)[0]).get("/facts")).endswith("site 1")


def test_client_certificates_are_verified(balancer):
    assert str(Connection(VERIFY, certificate="other.pem").get("/facts")).endswith("other")
    assert Connection(VERIFY).get().end == "close 0x174"
    assert Connection(VERIFY, certificate="site.pem").get().end == "close 0x130"
    balancer.logs("SSL client certificate not trusted")


@pytest.mark.parametrize("protocols", [None, ["h2"]])
def test_hello_without_h3_is_refused(protocols):
    assert Connection(PORT, alpn_protocols=protocols).get().end == "close 0x178"


@pytest.mark.parametrize("extensions, outcome", [([], "close 0x16d"), ([(57, b"\xff")], "close 0x8")])
def test_hello_without_transport_parameters_is_refused(monkeypatch, extensions, outcome):
    fixed = property(lambda _: extensions, lambda *_: None)
    monkeypatch.setattr("aioquic.tls.Context.handshake_extensions", fixed, raising=False)
    assert Connection(PORT).get().end == outcome


@pytest.mark.parametrize("order", [1, -1])
def test_hello_may_take_two_datagrams(order):
    connection = Connection(PORT, alpn_protocols=["x" * 200] * 6 + ["h3"])
    first, second = connection.quic.datagrams_to_send(connection.ask("/pid").begun)[::order]
    for data, _ in first, second:
        connection.socket.send(data)
    assert connection.get("/pid").end == "done"


def test_rules_decide_on_new_connections(balancer):
    clients = {host: Connection(RULED, source=(f"127.0.0.{host}", 0)) for host in (2, 4, 5, 6, 7)}
    assert [c.get("/pid").end for c in clients.values()] == [REFUSED, "done", REFUSED, REFUSED, "done"]
    assert [clients[host].quic._retry_count for host in (4, 7)] == [1, 0]
    assert re.search("127.0.0.7 .*conn_cnt=1 http_req_cnt=1 glitch_cnt=0", balancer.api(f"show table f{RULED}"))
    finish(clients[7].send(b""))
    assert "glitch_cnt=1" in balancer.api(f"show table f{RULED}")


def dropped(balancer, port, **options):
    before, connection = balancer.metric("dropped_datagrams_total"), Connection(port, **options)
    wait(lambda: balancer.metric("dropped_datagrams_total") > before or connection.is_open)
    assert not connection.is_open
    return connection


@pytest.mark.parametrize("source", [("127.0.0.3", 0), ("127.0.0.1", 53)])
def test_unwanted_sources_get_no_reply(balancer, source):
    dropped(balancer, RULED, source=source)


def test_client_waits_at_maxconn(balancer):
    (first := Connection(FULL)).get("/pid")
    second = dropped(balancer, FULL)
    first.close()
    assert second.get("/pid").end == "done"


def test_retry_token_holds_for_one_address():
    connection = Connection(RETRY)
    connection.transmit()
    connection.socket.settimeout(30)
    connection.quic.receive_datagram(connection.socket.recv(2048), connection.server, connection.ask().begun)
    connection.rebind()
    assert finish(connection).end == "close 0xb"


def test_other_version_gets_our_list():
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(30)
        client.connect(("127.0.0.9", PORT))
        client.send(b"\xc0\x1a\x2a\x3a\x4a\x02to\x04from".ljust(1200, b"\0"))
        assert client.recv(2048)[1:] == b"\0\0\0\0\x04from\x02to\0\0\0\x01"


def test_client_moves_between_ports_and_so_between_threads(balancer):
    connection, before = Connection(PORT), balancer.metric("migrations_total")
    for moves in range(8):
        assert connection.get("/pid").end == "done"
        wait(lambda: connection.is_acknowledged and balancer.metric("migrations_total") == before + moves)
        connection.rebind()


@pytest.mark.parametrize("size, is_busy", [(200_000, False), (1380, False), (1380, True)])
def test_response_arrives_after_the_path_has_become_narrower(size, is_busy):
    connection = Connection(PORT)
    wait(lambda: connection.get("/20000") and connection.longest_received > 1400)
    connection.get("/20000")
    connection.path_limit = 1200
    response, end = connection.ask(f"/{size}"), now() + 30
    # Short responses that still arrive must not hide the loss.
    while is_busy and not response.end and now() < end:
        assert connection.get("/9").end == "done"
    assert response.end or not is_busy
    assert digest(finish(response).body) == digest(PATTERN[:size])


def test_idle_connection_ends_only_after_its_response_has_arrived():
    connection = Connection(BRIEF)
    assert digest(connection.get("/120000").body) == digest(PATTERN[:120_000])
    assert (finish(connection).end, connection.http.goaway) == (ORDERLY, 4)


@pytest.mark.parametrize("cipher", ["AES-128-GCM", "AES-256-GCM", "CHACHA20-POLY1305"])
def test_client_of_ngtcp2_downloads(cipher, tmp_path):
    subprocess.run(["gtlsclient", "-q", "--exit-on-all-streams-close", f"--download={tmp_path}",
                    f"--ciphers=NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+{cipher}", "127.0.0.1", f"{PORT}",
                    "https://site/2000000"], timeout=60, check=True)
    assert digest((tmp_path / "2000000").read_bytes()) == digest(PATTERN[:2_000_000])


def test_static_table_is_that_of_another_implementation():
    connection = Connection(PORT)
    for index in range(99):
        field = bytes([0xc0 | index] if index < 63 else [0xff, index - 63])
        [(name, value)] = pylsqpack.Decoder(0, 0).feed_header(0, b"\0\0" + field)[1]
        if not name.startswith(b":") and name != b"cookie":
            request = b"\x01" + bytes([GET[1] + len(field)]) + GET[2:] + field
            assert b"\n%s: %s\n" % (name, value) in finish(connection.send(request)).body
