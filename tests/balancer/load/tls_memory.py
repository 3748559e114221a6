#!/usr/bin/env python3
"""Memory of an idle TLS connection and of a waiting HTTP/2 stream, in bytes: what the balancer's process grows by.
Usage: tests/balancer/load/tls_memory.py COMMAND…   Each command starts a balancer; "-db -f FILE" is added to it."""
import contextlib, functools, os, resource, shlex, socket, ssl, struct, subprocess, sys, tempfile, time

CONNECTIONS, STREAMS, PATIENCE = 2000, 50, 30
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
HEADERS, SETTINGS, ACK, END_STREAM_AND_HEADERS = 1, 4, 1, 5
CONFIG = """global
  nbthread 1
  maxconn 9000
defaults
  mode http
  timeout connect 5m
  timeout client 5m
  timeout server 5m
  timeout queue 5m
listen web
  bind 127.0.0.1:{port} ssl crt {certificate} alpn h2,http/1.1
  http-request return status 200 if {{ path / }}
  server silent 127.0.0.1:{silent} maxconn 1
"""


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def request(stream, path):
    """GET by https; path and authority are literals that no table keeps."""
    fields = b"\x82\x87\x04" + bytes([len(path)]) + path + b"\x01\x04site"
    return frame(HEADERS, END_STREAM_AND_HEADERS, stream, fields)


def await_frame(connection, kind):
    with connection.makefile("rb") as frames:
        while (head := frames.read(9))[3] != kind:
            frames.read(int.from_bytes(head[:3], "big"))


@functools.cache
def client_context(protocol):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    return context


def connect(port, protocol):
    plain = socket.create_connection(("127.0.0.1", port), PATIENCE)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return client_context(protocol).wrap_socket(plain)


def idle_http1(port):
    connection = connect(port, "http/1.1")
    connection.sendall(b"GET / HTTP/1.1\r\nHost: site\r\n\r\n")
    assert connection.recv(4096).startswith(b"HTTP/1.1 200")
    return connection


def idle_http2(port):
    connection = connect(port, "h2")
    connection.sendall(PREFACE + frame(SETTINGS, 0, 0) + request(1, b"/"))
    await_frame(connection, HEADERS)
    connection.sendall(frame(SETTINGS, ACK, 0))
    return connection


def wait_in_queue(connection):
    """The answer to the last request shows that those before it were taken."""
    waiting = b"".join(request(3 + 2 * i, b"/wait") for i in range(STREAMS))
    connection.sendall(waiting + request(3 + 2 * STREAMS, b"/"))
    await_frame(connection, HEADERS)


def memory(process):
    return next(int(line.split()[1]) * 1024 for line in open(f"/proc/{process.pid}/status") if line.startswith("VmRSS"))


@contextlib.contextmanager
def balancer(command, folder):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        with open(f"{folder}/haproxy.cfg", "w") as f:
            f.write(CONFIG.format(port=port, certificate=f"{folder}/site.pem", silent=silent.getsockname()[1]))
        process = subprocess.Popen([*shlex.split(command), "-db", "-f", f.name])
        try:
            end = time.monotonic() + PATIENCE
            while True:
                try:
                    # What only the first connections cost is not counted.
                    idle_http1(port).close()
                    idle_http2(port).close()
                    break
                except ConnectionRefusedError:
                    if time.monotonic() > end or process.poll() is not None:
                        sys.exit(f"{command} does not listen")
                    time.sleep(0.05)
            yield process, port
        finally:
            process.kill()
            process.wait()


def measure(command, folder):
    found = []
    for idle in idle_http1, idle_http2:
        with balancer(command, folder) as (process, port):
            before = memory(process)
            connections = [idle(port) for _ in range(CONNECTIONS)]
            found.append((memory(process) - before) // CONNECTIONS)
            if idle is idle_http2:
                before, some = memory(process), connections[:CONNECTIONS // 10]
                for connection in some:
                    wait_in_queue(connection)
                found.append((memory(process) - before) // (len(some) * STREAMS))
            for connection in connections:
                connection.close()
    return found


if len(sys.argv) < 2:
    sys.exit(__doc__)
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
with tempfile.TemporaryDirectory() as work:
    pem = os.path.join(work, "site.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=site", "-keyout", pem,
                    "-out", pem], check=True, stderr=subprocess.DEVNULL)
    print(f"{'idle, HTTP/1.1':>15} {'idle, HTTP/2':>15} {'waiting stream':>15}")
    for each in sys.argv[1:]:
        print(*(f"{n:15}" for n in measure(each, work)), f" {each}", flush=True)
