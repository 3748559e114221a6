"""
Traffic with aborts and stalls while servers, certificates, DNS and the process change. No byte may be wrong, and
nothing may be left at the end. BUOY_SECONDS sets the duration, and BUOY_SEED_FROM the seed.
"""
import contextlib
import csv
import http.client
import os
import random
import re
import signal
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import time
import zlib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import h2.connection
import pytest

from http3.balancer import ORIGIN, PORT, Balancer, Handler
from http3.churn import BACKENDS, CACHED, PATIENCE, POOL, PROXIED, Request, content, size
from lab.system import REPOSITORY, require

SECONDS, SEED = int(os.environ.get("BUOY_SECONDS", 60)), int(os.environ.get("BUOY_SEED_FROM", 1))
# A relay listens so far above each of these ports. The nameserver's SRV records name the origin's.
RELAY = 1000
SERVERS = {"h1": (ORIGIN, ""), "tls": (8003, "ssl verify none"), "h2": (8004, "proto h2")}
CLIENTS = {"h1": 8080, "tcp": 8081, "tls": 8443, "h2": 8443}
FILES = {
    "pool": POOL.decode(), "zone": "1 2", "go": "",
    "fpm.conf": "[global]\nerror_log=/dev/null\n[p]\nuser=root\nlisten=127.0.0.1:8005\npm=static\npm.max_children=4\n",
    "spoe.conf": "spoe-agent a\nmessages m\ntimeout processing 5s\nuse-backend agents\n"
                 "spoe-message m\nargs path\nevent on-frontend-http-request\n",
    "page.php": """<?php [, , $number, $up, $down] = explode("/", $_SERVER["REQUEST_URI"]);
        function content($n, $length) { return file_get_contents("pool", false, null, $n % 1000003, $length); }
        echo file_get_contents("php://input") === content($number + 1, $up) ? content($number, $down) : "upload";""",
    "a.lua": """local pool = io.open("pool"):read("a")
        local function content(n, length) return pool:sub(n % 1000003 + 1, n % 1000003 + length) end
        core.register_action("guard", {"http-req"}, function(txn)
          core.msleep(math.random(0, 3))
          if txn.f:path():find("denied") then txn:done {status = 403} end
        end)
        core.register_service("page", "http", function(applet)
          local number, up, down = applet.path:match("/(%d+)/(%d+)/(%d+)/")
          local is_right = applet:receive() == content(number + 1, up)
          applet:start_response()
          applet:send(is_right and content(number, down) or "upload")
        end)""",
}
SECTIONS = f"""
defaults
  mode http
  timeout client 2s
  timeout server 2s
  timeout connect 5s
  option redispatch
  option dontlog-normal
  log stdout format raw local0
  log-format "%t %pid %f %b/%s %ST %ts %rc %U %B %r"
resolvers r
  nameserver n 127.0.0.1:5353
cache c
  total-max-size 1
  max-object-size 100000
fcgi-app php
  docroot "$PWD"
  set-param SCRIPT_FILENAME "$PWD/page.php"
listen tcp
  mode tcp
  bind :8081
  server a 127.0.0.1:8080 maxconn 8
listen gateway
  bind :8003 ssl crt site.pem
  bind :8004 proto h2
  server a 127.0.0.1:{ORIGIN}
frontend f
  bind :8080
  bind :8443 ssl crt site.pem
  bind quic4@:{PORT} ssl crt site.pem
  filter spoe config spoe.conf
  stick-table type string size 100 expire 1h store conn_cur
  http-request track-sc0 path,word(1,/)
  http-request deny unless {{ var(txn.a.verdict) -m found }}
  http-request lua.guard
  use_backend %[path,word(1,/)]
backend agents
  mode spop
  server a 127.0.0.1:9001 maxconn 4 pool-purge-delay 1s
backend lua
  http-request use-service lua.page
backend php
  use-fcgi-app php
  server a 127.0.0.1:8005 proto fcgi maxconn 4
"""


def server(name, host):
    port, options = SERVERS[name.partition("-")[0]]
    return f"{host}:{port + RELAY} {options} maxconn 2 pool-purge-delay 1s"


def backend(number, name):
    return "\n  ".join([
        f"\nbackend {name}", f"balance {('roundrobin', 'leastconn', 'random', 'uri')[number % 4]}",
        f"http-reuse {name.partition('-')[2]}", ("option abortonclose", "retry-on all-retryable-errors")[number % 2],
        "http-request disable-l7-retry if METH_POST", "filter cache c", "filter compression", "compression algo gzip",
        "http-request cache-use c", "http-response cache-store c", f"server a {server(name, '127.0.0.1')}",
        "server-template n 2 _app._tcp.test resolvers r init-addr none pool-purge-delay 1s\n"])


class Faulty(Handler):
    posts, wrong = set(), []

    def do_GET(self):
        name, number, up, down, fault = self.path.split("/")[-5:]
        request = Request(name, int(number), int(up), int(down), fault)
        if fault == "denied" or (request.up and request in self.posts):
            self.wrong.append(f"{self.path} must not have arrived")
        self.posts.add(request)
        upload = b"" if fault == "early" else self.rfile.read(request.up)
        if not request.upload.startswith(upload):
            self.wrong.append(f"{self.path} has another upload")
        self.close_connection = fault != "none"
        if fault == "drop":
            return
        body, framing = content(request.number, request.down), f"content-length: {down}"
        if request.number % 2:
            body, framing = b"%x\r\n%b\r\n0\r\n\r\n" % (len(body), body), "transfer-encoding: chunked"
        self.wfile.write(f"HTTP/1.1 {503 if fault == 'busy' else 200} X\r\n{framing}\r\n"
                         f"cache-control: max-age={2 * (request.number < CACHED)}\r\n\r\n".encode()
                         + body[:len(body) // 2])
        time.sleep(3 if fault == "stall" else 0.005)
        if fault != "cut":
            self.wfile.write(body[len(body) // 2:])

    do_POST = do_GET

    def send_error(self, *_):
        """The relay has cut the request."""
        self.close_connection = True


class Cutter(socketserver.BaseRequestHandler):
    """A relay that stalls, closes or resets some connections at a random byte."""
    draw = random.Random(SEED)

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.server_address[1] - RELAY)) as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", self.draw.randrange(2), 0))
            threading.Thread(target=self.copy, args=(self.request, other), daemon=True).start()
            self.copy(other, self.request)

    def copy(self, source, target):
        left = 1 << 60 if self.draw.randrange(8) else size(self.draw)
        with contextlib.suppress(OSError):
            while left and (data := source.recv(min(left, 65536))):
                target.sendall(data)
                left -= len(data)
        time.sleep(0 if left or self.draw.randrange(4) else 3)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)


def over_http1(connection, requests):
    for request, headers, got in requests:
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers)
        connection.sendall(f"{request.method} {request.path} HTTP/1.1\r\nhost: a\r\n{lines}\r\n".encode()
                           + request.upload)
        connection.settimeout(0.02 if request.fault == "leave" else PATIENCE)
        response = http.client.HTTPResponse(connection)
        response.begin()
        got.headers = {":status": str(response.status), **response.headers}
        while data := response.read1():
            got.body += data
        got.is_whole = response.chunked or response.length == 0


def over_http2(connection, requests):
    session, streams, uploads = h2.connection.H2Connection(), {}, {}
    session.initiate_connection()
    for request, headers, got in requests:
        number = session.get_next_available_stream_id()
        session.send_headers(number, [(":method", request.method), (":path", request.path), (":scheme", "https"),
                                      (":authority", "a"), *headers], end_stream=not request.up)
        streams[number], uploads[number] = (request, got), request.upload
    while streams:
        for number in streams:
            while (rest := uploads[number]) and (room := min(session.local_flow_control_window(number), 16384)) > 0:
                session.send_data(number, rest[:room], end_stream=len(rest) <= room)
                uploads[number] = rest[room:]
        connection.sendall(session.data_to_send())
        if not (data := connection.recv(65536)):
            return
        for event in session.receive_data(data):
            if isinstance(event, h2.events.DataReceived):
                session.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            if (number := getattr(event, "stream_id", 0)) in streams:
                got = streams[number][1]
                got.headers |= {name.decode(): value.decode() for name, value in getattr(event, "headers", [])}
                got.body += getattr(event, "data", b"")
                got.is_whole = isinstance(event, h2.events.StreamEnded)
                if got.is_whole or isinstance(event, h2.events.StreamReset):
                    del streams[number]
        for number in [number for number, (request, _) in streams.items() if request.fault == "leave"]:
            session.reset_stream(number, h2.errors.ErrorCodes.CANCEL)
            del streams[number]


def client(kind, number):
    """It never repeats a request, as curl would."""
    draw, verdicts, tls = random.Random(f"{SEED}{kind}{number}"), Counter(), ssl._create_unverified_context()
    tls.set_alpn_protocols(["h2" if kind == "h2" else "http/1.1"])
    while os.path.exists("go"):
        requests = [(r, [("content-length", str(r.up)), ("accept-encoding", draw.choice(["gzip", "identity"]))],
                     SimpleNamespace(headers={}, body=b"", is_whole=False)) for r in map(Request.drawn, [draw] * 5)]
        begun = time.monotonic()
        with contextlib.suppress(OSError, http.client.HTTPException, h2.exceptions.ProtocolError):
            plain = socket.create_connection(("127.0.0.1", CLIENTS[kind] + RELAY), PATIENCE)
            with tls.wrap_socket(plain) if kind in ("tls", "h2") else plain as connection:
                (over_http2 if kind == "h2" else over_http1)(connection, requests)
        for request, _, got in requests:
            body = zlib.decompressobj(31).decompress(got.body) if "content-encoding" in got.headers else got.body
            verdicts[request.verdict(got.headers.get(":status"), body, got.is_whole, time.monotonic() - begun)] += 1
        time.sleep(0.2)
    return verdicts


def change(balancer, draw):
    name, n = draw.choice(PROXIED), draw.randint(1, 9)
    added = f"{name}/d{n % 2}"
    Path("next").write_text(draw.choice(["fail", f"{n}", f"1 {n}", f"{n} cut"]))
    os.replace("next", "zone")
    balancer.api(draw.choice([
        f"add server {added} {server(name, f'127.0.2.{n}')}; enable server {added}",
        f"disable server {added}; del server {added}", f"set server {added} state drain",
        f"set server {name}/a addr 127.0.3.{n}; set weight {name}/a {n}", f"shutdown sessions server {name}/a",
        "show sess all; show stat; show cache; clear counters"]))
    if n == 1:
        balancer.api(f"set ssl cert site.pem <<\n{Path(draw.choice(['site.pem', 'client.pem'])).read_text()}")
        assert "Success" in balancer.api("commit ssl cert site.pem")


def worker(balancer):
    with contextlib.suppress(OSError, TypeError):
        return Path("/proc", re.search(r"^Pid: (\d+)", balancer.api("show info"), re.M)[1])


def sockets(process):
    return subprocess.run(["ls", "-l", process / "fd"], capture_output=True).stdout.count(b"socket:")


def leftovers(balancer):
    rows = csv.DictReader(balancer.api("show stat").splitlines())
    return [f"{r['# pxname']}/{r['svname']} {k}" for r in rows for k in ("scur", "qcur", "used_conn_cur")
            if int(r[k] or 0)] + re.findall(r".*(?:conn_cur|use)=[^0].*", balancer.api("show table f"))


@pytest.fixture
def neighbours(origin):
    origin.RequestHandlerClass = Faulty
    for name, text in FILES.items():
        Path(name).write_text(text)
    for port in {port for port, _ in SERVERS.values()} | {*CLIENTS.values()}:
        relay = socketserver.ThreadingTCPServer(("", port + RELAY), Cutter)
        relay.daemon_threads = True
        relay.socket.listen(999)
        threading.Thread(target=relay.serve_forever, daemon=True).start()
    scripts = REPOSITORY / "tests/balancer/scripts"
    environment = {**os.environ, "PYTHONPATH": f"{REPOSITORY}/examples/spoe"}
    started = [subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL) for command in (
        ["python3", scripts / "uptime/nameserver.py"], ["python3", scripts / "verdicts/noting_agent.py"],
        [next(Path("/usr/sbin").glob("php-fpm*")), "-n", "-d", "enable_post_data_reading=0", "-RFy", "fpm.conf"])]
    yield
    Path("go").unlink(missing_ok=True)
    for process in started:
        process.terminate()


@pytest.mark.limit(SECONDS + 500)
def test_churn(neighbours, record_property):
    sections, draw = SECTIONS + "".join(backend(*entry) for entry in enumerate(PROXIED)), random.Random(SEED)
    with Balancer(sections, "lua-load-per-thread a.lua", ["-W"], PWD=os.getcwd()) as balancer:
        require(60, lambda: worker(balancer), "the worker responds")
        workers, pool, memory, begun = [worker(balancer)], ThreadPoolExecutor(20), [], time.monotonic()
        at_rest = sockets(workers[0])
        clients = [(kind, pool.submit(client, kind, number)) for kind in CLIENTS for number in range(4)]
        clients.append(("h3", pool.submit(lambda: Counter(subprocess.check_output(
            [REPOSITORY / "tests/balancer/http3/churn.py", str(PORT), str(SEED)], text=True).splitlines()))))
        while (elapsed := time.monotonic() - begun) < SECONDS:
            # The last worker serves the second half, so that a leak shows.
            if 3 * len(workers) < elapsed < SECONDS / 2:
                balancer.process.send_signal(signal.SIGUSR2)
                require(60, lambda: balancer.output.count(": Proxy f stopped") >= len(workers), "a new worker serves")
                workers.append(worker(balancer))
            change(balancer, draw)
            memory.append(int(re.search(r"RssAnon:\s+(\d+)", (workers[-1] / "status").read_text())[1]) >> 10)
            time.sleep(0.1)
        os.remove("go")
        verdicts = sum((future.result() for _, future in clients), Counter())
        record_property(
            "figures", f"{dict(verdicts)}; {len(workers) - 1} reloads; MB {memory[::len(memory) // 10 + 1]}")
        assert not Faulty.wrong + [verdict for verdict in verdicts if verdict.startswith("WRONG")]
        assert verdicts.keys() >= {*BACKENDS} and all(future.result().keys() & BACKENDS for _, future in clients)
        require(60, lambda: not leftovers(balancer), "all counts of connections are 0")
        require(60, lambda: not any(w.exists() for w in workers[:-1]), "the former workers have exited")
        require(60, lambda: sockets(workers[-1]) <= at_rest + 1, "only the resolver's socket is left")
        assert memory[-1] <= memory[len(memory) * 3 // 4] + 32, memory
