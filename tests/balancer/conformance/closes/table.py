"""Who closes a connection to a server, and how: runs all cases with HAProxy and with Buoy."""

import contextlib
import os
import re
import signal
import socket
import struct
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from accepted import BROKEN, Cell
from engine import ask, sh
from limits.table import maxconn, until

from .cases import CASES, UPLOAD, Case
from .server import CERTIFICATE, Server

FIRST_PORT, CLIENTS = 14000, 3


def visit(case: Case, port: int, server: Server, api: str) -> None:
    with socket.create_connection(("127.0.0.1", port), 30) as client:
        fields = "connection: close\r\n" if case.client == "says close" else ""
        fields += f"content-length: {UPLOAD}\r\n" if case.is_upload else ""
        client.sendall(f"{'POST' if case.is_upload else 'GET'} {case.path} HTTP/1.1\r\nhost: a\r\n{fields}\r\n".encode())
        assert server.has_request.acquire(timeout=30), "the server gets no request"
        if case.operator.startswith("shutdown"):
            ask(case.operator, api)
        if case.client == "resets":
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            return
        with contextlib.suppress(ConnectionError):
            client.recv(65536)
            if case.is_upload:
                client.sendall(bytes(UPLOAD))
                # A close with unread bytes would be a reset, which may cut the upload on the client's side.
                client.shutdown(socket.SHUT_WR)
            while (case.is_upload or case.client == "waits") and client.recv(65536):
                pass


def observe(program: list[str], case: Case, protocol: str, port: int) -> dict[str, str]:
    api, file = os.path.abspath(f"closes-{port}"), Path(f"closes-{port}.cfg")
    file.write_text(case.file(protocol, port, api))
    with contextlib.closing(Server(protocol, port + 1)) as server:
        process = subprocess.Popen([*program, "-q", "-db", "-f", file])
        try:
            assert until(lambda: maxconn(api)), "the balancer does not start"
            for _ in range(CLIENTS):
                visit(case, port, server, api)
            if case.operator == "stops":
                process.send_signal(signal.SIGUSR1)
            assert until(lambda: len(server.ends) == server.accepted), "a connection stays open"
            time.sleep(0.3)
            waiting = sh(f"ss -Htn state time-wait dport = :{port + 1}")
        except (AssertionError, OSError) as error:
            return {BROKEN: str(error)}
        finally:
            process.kill()
            process.wait()
    seen = {"TIME_WAIT": "some" if waiting else "none", "the server reads": " or ".join(sorted(set(server.ends)))}
    return seen | ({"upload": "whole" if server.uploaded == CLIENTS else "cut"} if case.is_upload else {})


def is_worse(part: str, theirs: dict[str, str], ours: str) -> bool:
    """Buoy may be gentler than HAProxy. An upload must arrive whole, whatever HAProxy does with it."""
    if part == "upload":
        return ours != "whole"
    if part == "TIME_WAIT":
        return ours == "some" and theirs[part] == "none"
    return "an error" in ours and "an error" not in theirs[part]


def compare(haproxy: list[str], buoy: list[str]) -> tuple[str, int, list[Cell]]:
    sh(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -keyout {CERTIFICATE} -out {CERTIFICATE}")
    rows = [(case, protocol) for case in CASES for protocol in case.protocols
            if re.search(os.environ.get("ONLY", ""), f"{case.name}, {protocol}")]
    with ThreadPoolExecutor(4) as pool:
        runs = [[pool.submit(observe, program, *row, FIRST_PORT + 4 * n + 2 * i)
                 for i, program in enumerate((haproxy, buoy))] for n, row in enumerate(rows)]
    cells, lines, count = [], [], 0
    for (case, protocol), (first, second) in zip(rows, runs):
        theirs, ours = first.result(), second.result()
        lines.append(f"{case.name}\t{protocol}\t{', '.join(theirs.values())}\t{', '.join(ours.values())}\n")
        count += len(ours)
        if BROKEN in theirs or BROKEN in ours:
            cells.append(Cell("closes", f"{case.name}, {protocol}", BROKEN, "", str(theirs), str(ours)))
            continue
        cells += [Cell("closes", case.name, protocol, part, theirs[part], ours[part])
                  for part in ours if is_worse(part, theirs, ours[part])]
    Path(os.environ["OUT"], "closes-all.tsv").write_text("".join(lines))
    return "closes", count, cells
