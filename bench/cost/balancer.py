"""The costs of a balancer alone. The programs take turns, and the rival is HAProxy 3.4."""
import contextlib
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import large
from lab.system import DEPLOYED, Failure, require, sh

from .results import RIVAL, START, Row, Setup, Values

DOWNLOAD_BYTES = 20_000_000
TO_SERVER = "  default_backend b\nbackend b\n  server s 127.0.0.1:9000\n"
DOWNLOADS = large.HEAD + "  bind :443 ssl crt site.pem alpn h2\n" + TO_SERVER
SERVER_HEAD = "global\n  nbthread 1\n  maxconn 4000\nfrontend f\n  timeout client 9s\n"


def by_turns(setup: Setup, rounds: int, measure: Callable[[list[str]], dict[str, float]],
             shares_openssl: bool = True) -> list[Row]:
    """`measure` gets the command of one balancer, and gives its values by row."""
    commands = {name: ["env", f"NEWEST_PROGRAM={path}", large.HAPROXY, "balancer"] if shares_openssl
                else [str(path), "balancer"] for name, path in setup.programs.items()}
    commands[RIVAL] = [large.HAPROXY]
    rows: dict[str, Values] = {}
    for number in range(rounds):
        for name in reversed(commands) if number % 2 else commands:
            for title, value in measure([*commands[name], "-q"]).items():
                rows.setdefault(title, {}).setdefault(name, []).append(value)
    return [Row(title, values) for title, values in rows.items()]


@contextlib.contextmanager
def running(setup: Setup, command: list[str], config: str, port: int = 80) -> Iterator[int]:
    """Gives the process ID of a balancer that listens on the port."""
    (file := setup.directory / f"{port}.cfg").write_text(config)
    with subprocess.Popen([DEPLOYED, *command, "-db", "-f", file], cwd=setup.directory) as process:
        try:
            require(60, lambda: sh(f"ss -Hltn sport = :{port}"), "the balancer listens", 0.05)
            yield process.pid
        finally:
            process.kill()


def accepted_connections() -> int:
    """By all programs of the sandbox."""
    names, counts = (line.split() for line in Path("/proc/net/snmp").read_text().splitlines() if line[:4] == "Tcp:")
    return int(counts[names.index("PassiveOpens")])


def h2load(requests: int, arguments: str) -> None:
    if f"status codes: {requests} 2xx" not in (output := sh(f"h2load -n {requests} {arguments}")):
        raise Failure(f"requests have failed: {output[-600:]}")


def serve_downloads() -> None:
    def send(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            connection.recv(4096)
            connection.sendall(response)

    def accept() -> None:
        while True:
            threading.Thread(target=send, args=listener.accept()[:1], daemon=True).start()

    response = b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: %d\r\n\r\n" % DOWNLOAD_BYTES
    response += bytes(DOWNLOAD_BYTES)
    listener = socket.create_server(("127.0.0.1", 9000))
    threading.Thread(target=accept, daemon=True).start()


def start(setup: Setup) -> list[Row]:
    (config := setup.directory / "start.cfg").write_text(large.HEAD + large.write_servers(Path(), Path()))
    return by_turns(setup, setup.rounds, lambda command: {
        START: large.start(command, config, scrapes=False)[large.START]})


def paused(setup: Setup) -> list[Row]:
    """The kernel's buffers take megabytes for each client, and all must fit below `tcp_mem`."""
    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload

    def is_stalled(pid: int) -> bool:
        before = large.cpu_ms(pid)
        time.sleep(0.4)
        return large.cpu_ms(pid) - before < 4

    def measure(command: list[str]) -> dict[str, float]:
        with running(setup, command, DOWNLOADS) as pid, contextlib.ExitStack() as clients:
            # A new balancer releases pages after a second.
            time.sleep(1.5)
            before = large.megabytes(pid, "RssAnon")
            for _ in range(count):
                clients.enter_context(tls.wrap_socket(socket.create_connection(("127.0.0.1", 443)))).sendall(request)
            require(60, lambda: is_stalled(pid), "the downloads stall", 0)
            added = large.megabytes(pid, "RssAnon") - before
        return {"a paused HTTP/2 download, kB": 1000 * added / count}

    # A browser's SETTINGS and WINDOW_UPDATE, and the HEADERS of a GET.
    request = (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"\0\4" + (6 << 20).to_bytes(4, "big"))
               + frame(8, 0, 0, (15 << 20).to_bytes(4, "big")) + frame(1, 5, 1, b"\x82\x87\x84\x41\1t"))
    count, tls = 100, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    tls.set_alpn_protocols(["h2"])
    serve_downloads()
    return by_turns(setup, min(setup.rounds, 2), measure)


def download(setup: Setup) -> list[Row]:
    def measure(command: list[str]) -> dict[str, float]:
        with running(setup, command, DOWNLOADS) as pid:
            h2load(1, "https://127.0.0.1/")
            before, began = large.cpu_ms(pid), time.monotonic()
            h2load(requests, "https://127.0.0.1/")
            return {"a large HTTP/2 download, MB/s (more is better)": megabytes / (time.monotonic() - began),
                    "a large HTTP/2 download, CPU ms for a GB": 1000 * (large.cpu_ms(pid) - before) / megabytes}

    requests = 20
    megabytes = requests * DOWNLOAD_BYTES / 1e6
    serve_downloads()
    return by_turns(setup, setup.rounds, measure)


def posts(setup: Setup) -> list[Row]:
    def measure(command: list[str]) -> dict[str, float]:
        with running(setup, command, large.HEAD + TO_SERVER) as pid:
            h2load(requests // 10, arguments)
            before, connections = large.cpu_ms(pid), accepted_connections()
            h2load(requests, arguments)
            return {"3000 POSTs/s, CPU µs for each": 1000 * (large.cpu_ms(pid) - before) / requests,
                    "3000 POSTs/s, new server connections": accepted_connections() - connections - clients}

    (body := setup.directory / "body").write_bytes(bytes(1000))
    requests, clients = 4500, 20
    arguments = f"--h1 -c {clients} --rps {3000 // clients} -d {body} http://127.0.0.1/"
    server = SERVER_HEAD + "  mode http\n  bind :9000\n  option http-buffer-request\n  http-request return status 200\n"
    with running(setup, [large.HAPROXY, "-q"], server, 9000):
        cpu, connections = by_turns(setup, setup.rounds, measure)
    return [cpu, connections._replace(has_ratios=False)]


def checks(setup: Setup) -> list[Row]:
    def ask(command: str) -> str:
        with socket.create_connection(("127.0.0.1", 9999), 60) as connection:
            connection.sendall(f"{command}\n".encode())
            return connection.makefile().read()

    def measure(command: list[str]) -> dict[str, float]:
        lines = ("backend b\n  server-template s 1000 127.0.0.1:9443 check inter 2s ssl ca-file site.pem\n"
                 "global\n  stats socket ipv4@127.0.0.1:9999\n")
        with running(setup, command, large.HEAD + lines, 9999):
            require(60, lambda: large.get("/up"), "the balancer serves")
            seconds, before, end = [], accepted_connections(), time.monotonic() + duration
            while (began := time.monotonic()) < end:
                ask("show version")
                seconds.append(time.monotonic() - began)
                time.sleep(0.03)
            count = accepted_connections() - before - len(seconds)
            names, *rows = (line.split(",") for line in ask("show stat b 4 -1").strip().splitlines())
        return {f"{title}: servers that went DOWN": sum(row[names.index("chkdown")] != "0" for row in rows),
                f"{title}: checks a second": count // duration,
                f"{title}: the socket's slowest response, ms": 1000 * max(seconds)}

    title, duration = "1000 servers with TLS checks", 6
    with running(setup, [large.HAPROXY, "-q"], SERVER_HEAD + "  bind :9443 ssl crt site.pem\n", 9443):
        rows = by_turns(setup, min(setup.rounds, 2), measure, shares_openssl=False)
    return [row._replace(has_ratios=False) for row in rows]
