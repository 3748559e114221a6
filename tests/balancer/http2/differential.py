"""Generated rules and traffic through two balancers: servers and clients must see the same behind both.

    unshare -npf --kill-child --mount-proc /usr/bin/python3 -B tests/balancer/http2/differential.py 1-2000 \\
        tests/tools/newest.sh "out/buoy balancer"

Clients and servers speak HTTP/1.1 and HTTP/2, one exchange at a time. plans.py says what a seed draws.
"""
import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import zlib
from pathlib import Path

from messages import CANCEL, NO_ERROR, Cut, Http1, Http2
from peers import HOST, PATIENCE, await_port, background
from plans import OTHER_HOST, SLOTS, Plan, port_of

BATCH, FIRST_PORT = 100, 10_000

# These are between neighbours. Each balancer decides for itself which connections it keeps, and how it frames a body.
HOP_BY_HOP = ("connection", "transfer-encoding")


def response_to(line):
    with socket.socket(socket.AF_UNIX) as api:
        api.connect("api")
        api.sendall(line.encode() + b"\n")
        return api.makefile().read().strip()


def command(line):
    response = response_to(line)
    # HAProxy responds before it has changed an address.
    if moved := re.fullmatch(r"set server (\S+)/(\S+) addr (\S+)", line):
        end = time.monotonic() + PATIENCE
        while f" {moved[2]} {moved[3]} " not in response_to(f"show servers state {moved[1]}"):
            assert time.monotonic() < end, f"{line}: {response}, but the address stays"
    # Buoy keeps the words of its releases for an address that is the same.
    return f"{line}: " + re.sub("no need to change the addr.*", "nothing changed", response)


def api_listens():
    with socket.socket(socket.AF_UNIX) as api:
        return api.connect_ex("api") == 0


def shown(fields):
    pseudo = sorted(field for field in fields if field[0][0] == ":")
    rest = [field for field in fields if field[0][0] != ":" and field[0] not in HOP_BY_HOP]
    return " ".join(f"{name}={value if len(value) < 200 else len(value)}" for name, value in pseudo + rest)


def read_body(connection, progress=lambda _: None):
    body = b""
    try:
        while isinstance(part := connection.read_part(), bytes):
            body += part
            progress(len(body))
        end = f"trailers {shown(part)}"
    except Cut as cut:
        end = str(cut)
    return f"{len(body)} bytes {zlib.crc32(body):x}, {end}"


class Run:
    """The exchange that is under way, and what its client and its server have seen."""
    current = None

    def __init__(self, exchange):
        self.exchange, self.at_server, self.has_half = exchange, [], threading.Event()


def respond(connection, fields):
    """False if the connection is of no more use."""
    run = Run.current
    x, response = run.exchange, run.exchange.response
    address = connection.sock.getsockname()
    if not re.search(rf"&n={x.number}\.", dict(fields)[":path"]):
        run.at_server.append(f"another request: {shown(fields)}")
        return False
    if x.client == 1 and isinstance(connection, Http2):
        # HAProxy sends Host, and always the scheme https. Buoy sends :authority, and https only with TLS.
        fields = [(":authority" if name == "host" else name, value) for name, value in fields if name != ":scheme"]
    run.at_server.append(f"server {address} gets {shown(fields)}")
    if not x.early:
        run.at_server.append(read_body(connection))
    if x.during:
        run.at_server.append(command(x.during))
    if x.hints:
        connection.send_headers([(":status", "103"), ("link", "</x>")], False)
    connection.send_headers(response.fields, not response.has_body)
    if x.breaks:
        connection.send_body(response.body[:len(response.body) // 2])
        run.has_half.wait(PATIENCE)
        connection.reset(CANCEL)
    elif response.has_body:
        connection.send_body(response.body, True, response.trailers)
    if x.early and isinstance(connection, Http1):
        read_body(connection)
    elif x.early and x.stops:
        connection.reset(NO_ERROR)
    return isinstance(connection, Http2) or not x.breaks and ("connection", "close") not in fields


def serve(sock, version):
    with contextlib.suppress(Cut, OSError), sock:
        connection = Http1(sock) if version == 1 else Http2(sock, False)
        while respond(connection, connection.read_headers()):
            pass
        connection.close()


def start_servers():
    def accept(listener, version):
        while True:
            background(serve, listener.accept()[0], version)

    for host in HOST, OTHER_HOST:
        for slot in range(SLOTS):
            for version in 1, 2:
                background(accept, socket.create_server((host, port_of(slot, version))), version)


def ask(connection, run, seen):
    """False if the connection is of no more use."""
    x, request = run.exchange, run.exchange.request
    connection.send_headers(request.fields, not request.has_body)
    # A balancer that responds by itself need not read the upload.
    with contextlib.suppress(OSError):
        if x.early:
            connection.send_body(request.body[:min(len(request.body) // 2, 8000)])
        elif request.has_body:
            connection.send_body(request.body, True, request.trailers)
    while True:
        fields = connection.read_headers(bodiless=dict(request.fields)[":method"] == "HEAD")
        seen.append(f"client gets {shown(fields)}")
        if fields[0] != (":status", "103"):
            break
    seen.append(read_body(connection, lambda size: size >= len(x.response.body) // 2 and run.has_half.set()))
    run.has_half.set()
    if x.early and x.client == 2:
        connection.reset(CANCEL)
    if not run.at_server:
        # HAProxy may close a connection of either version after a response of its own.
        return False
    return x.client == 2 or not (x.early or x.breaks or ("connection", "close") in fields)


def play(plan):
    connections, all_seen = {}, []
    for x in plan.exchanges:
        seen = [command(x.before)] if x.before else []
        run = Run.current = Run(x)
        if x.client not in connections:
            sock = socket.create_connection((HOST, plan.port))
            connections[x.client] = Http1(sock) if x.client == 1 else Http2(sock, True)
        try:
            stays = ask(connections[x.client], run, seen)
        except (Cut, OSError) as error:
            seen.append(f"client: {error}")
            stays = False
        if not stays:
            connections.pop(x.client).close()
        all_seen.append("\n    ".join(seen + run.at_server))
    for connection in connections.values():
        connection.close()
    return all_seen


def play_all(balancer, plans, threads):
    Path("haproxy.cfg").write_text(
        f"global\n  nbthread {threads}\n  maxconn 2000\n  stats socket {os.getcwd()}/api level admin\n"
        "defaults\n  mode http\n  timeout connect 60s\n  timeout client 60s\n  timeout server 60s\n"
        + "".join(plan.configuration() for plan in plans))
    Path("api").unlink(missing_ok=True)
    with open("log", "w") as log:
        process = subprocess.Popen([*balancer, "-db", "-f", "haproxy.cfg"], stdout=log, stderr=log)
    # The socket's file is there before anything listens on it.
    while not api_listens() and process.poll() is None:
        time.sleep(0.05)
    try:
        await_port(plans[-1].port)
        seen = [play(plan) for plan in plans]
    finally:
        if process.poll() is not None:
            sys.exit(f"{balancer[0]} has ended with {process.returncode}:\n{Path('log').read_text()[-2000:]}")
    process.kill()
    process.wait()
    # The kernel may close its listeners later, and the next balancer would be taken to listen already.
    while subprocess.check_output(["ss", "-Hltn", f"sport >= :{FIRST_PORT}"]):
        time.sleep(0.05)
    return seen


def differs(plan, theirs, ours):
    """Prints the first exchange that does."""
    for x, first, second in zip(plan.exchanges, theirs, ours):
        if first != second:
            print(f"seed {plan.seed}, exchange {x.number}: HTTP/{x.client} client, early {x.early}, breaks {x.breaks}\n"
                  f"{plan.configuration()}  sent: {shown(x.request.fields)}\n  first:\n    {first}\n"
                  f"  second:\n    {second}", flush=True)
            return True
    return False


def main():
    if os.getpid() != 1 or len(sys.argv) != 4:
        sys.exit(__doc__)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    bounds = sys.argv[1].split("-")
    seeds = range(int(bounds[0]), int(bounds[-1]) + 1)
    balancers = [[os.path.abspath(words[0]), *words[1:]] for words in map(str.split, sys.argv[2:])]
    start_servers()
    wrong = 0
    with tempfile.TemporaryDirectory(prefix="buoy-http2-") as directory:
        os.chdir(directory)
        for at in range(0, len(seeds), BATCH):
            plans = [Plan(seed, FIRST_PORT + i) for i, seed in enumerate(seeds[at:at + BATCH])]
            sides = [play_all(balancer, plans, threads=1 + at // BATCH % 2) for balancer in balancers]
            wrong += sum(map(differs, plans, *sides))
    print(f"{wrong} of {len(seeds)} seeds differ", flush=True)
    # The namespace ends with this process, and all servers with it.
    os._exit(wrong > 0)


main()
