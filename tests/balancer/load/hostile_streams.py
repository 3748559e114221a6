#!/usr/bin/env python3
"""What hostile HTTP/2 and TLS clients cost a balancer that this script starts on loopback, a new one for each story.
Ten clients each send up to 4 MB, read nothing, and stay. Printed: the MB that they got rid of, the balancer's processor
time, what its memory grew by, and whether an honest client is served while they are there.
Usage: tests/balancer/load/hostile_streams.py COMMAND…   Each command starts a balancer; "-db -f FILE" is added to it.
STORY=TEXT plays only the stories with that text in their names."""
import ctypes, glob, itertools, os, select, shlex, socket, struct, subprocess, sys, tempfile, time

CLIENTS, MOST, STALLED, PATIENCE = 10, 4 << 20, 0.5, 30
DATA, HEADERS, PRIORITY, RST_STREAM, SETTINGS, _, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = range(10)
END_STREAM, END_HEADERS = 1, 4
CONFIG = """global
  nbthread 1
  maxconn 4000
defaults
  mode http
  timeout connect 1m
  timeout client 1m
  timeout server 1m
  timeout queue 1m
listen web
  bind 127.0.0.1:{clear}
  bind 127.0.0.1:{tls} ssl crt {folder}/site.pem
  http-request return status 200 if {{ path / }}
  http-request return status 200 content-type text/plain file {folder}/page if {{ path /page }}
  server silent 127.0.0.1:{silent} maxconn 1
"""


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def fields(path, method=b"\x82"):
    return method + b"\x86\x04" + bytes([len(path)]) + path + b"\x01\x04site"


def get(stream, path=b"/wait", more=b""):
    return frame(HEADERS, END_STREAM | END_HEADERS, stream, fields(path) + more)


def post(stream, path=b"/wait"):
    return frame(HEADERS, END_HEADERS, stream, fields(path, b"\x83"))


def number(n):
    return struct.pack(">I", n)


def http2(each, first=b""):
    """The preface, what comes once, and what comes for stream after stream behind the first hundred."""
    sent = bytearray(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + first)
    for stream in itertools.count(201, 2):
        sent += each(stream)
        if len(sent) >= MOST:
            return "clear", lambda client: sent


def tls(records):
    return "tls", lambda client: records[:MOST]


def after_handshake(step):
    """A quarter of the usual amount of what OpenSSL makes of a step, which Python's own module cannot ask of it."""
    library = ctypes.CDLL("libssl.so.3")

    def call(name, *arguments):
        function = getattr(library, name)
        function.restype = ctypes.c_long
        return function(*(ctypes.c_long(a) if isinstance(a, int) else a for a in arguments))

    def records(client):
        ssl, made = call("SSL_new", call("SSL_CTX_new", call("TLS_client_method"))), call("BIO_new", call("BIO_s_mem"))
        call("SSL_set_fd", ssl, client.fileno())
        call("SSL_connect", ssl)
        call("SSL_set0_wbio", ssl, made)
        for _ in range(MOST // 100):
            step(call, ssl)
        into = ctypes.create_string_buffer(MOST)
        length = call("BIO_read", made, into, MOST) & 0xFFFFFFFF
        return into.raw[:length]

    return "tls", records


def record(kind, payload):
    return struct.pack(">BHH", kind, 0x303, len(payload)) + payload


OPEN = b"".join(post(s) for s in range(1, 199, 2))
LONG_NAME = b"\x40\x7f\xa1\x1e" + b"x" * 4000 + b"\x00"
NO_WINDOW = frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 0))
LONG_HELLO = b"\x01" + number(120000)[1:] + b"\x03\x03" + bytes(100000)
STORIES = {
    "requests, each reset at once": lambda: http2(lambda s: get(s) + frame(RST_STREAM, 0, s, number(8))),
    "requests that it must reset": lambda: http2(lambda s: post(s) + frame(WINDOW_UPDATE, 0, s, number(0))),
    "more streams than allowed": lambda: http2(get),
    "answers that nobody reads": lambda: http2(lambda s: get(s, b"/page"), frame(WINDOW_UPDATE, 0, 0, number(1 << 30))),
    "answers without a window": lambda: http2(lambda s: get(s, b"/page"), NO_WINDOW),
    "uploads that no server takes": lambda: http2(lambda s: frame(DATA, 0, s % 198, bytes(1000)), OPEN),
    "uploads byte by byte": lambda: http2(lambda s: frame(DATA, 0, s % 198, b"x"), OPEN),
    "CONTINUATION without end": lambda: http2(lambda s: frame(CONTINUATION, 0, 1), frame(HEADERS, 0, 1, fields(b"/"))),
    "a long field, 16,000 times": lambda: http2(lambda s: get(s, more=b"\xbe" * 16000), get(1, more=LONG_NAME)),
    "a long name, indexed anew": lambda: http2(lambda s: get(s, more=b"\x7e\x00" * 8000), get(1, more=LONG_NAME)),
    "PING": lambda: http2(lambda s: frame(PING, 0, 0, bytes(8))),
    "SETTINGS": lambda: http2(lambda s: frame(SETTINGS, 0, 0), OPEN),
    "PRIORITY": lambda: http2(lambda s: frame(PRIORITY, 0, s, bytes(5))),
    "GOAWAY": lambda: http2(lambda s: frame(GOAWAY, 0, 0, bytes(8)), OPEN),
    "WINDOW_UPDATE by one": lambda: http2(lambda s: frame(WINDOW_UPDATE, 0, 0, number(1)), OPEN),
    "empty DATA": lambda: http2(lambda s: frame(DATA, 0, 1), OPEN),
    "empty DATA on a reset stream": lambda: http2(
        lambda s: frame(DATA, 0, 1), OPEN + frame(WINDOW_UPDATE, 0, 1, number(0))),
    "heads on a reset stream": lambda: http2(lambda s: get(1), OPEN + frame(WINDOW_UPDATE, 0, 1, number(0))),
    "TLS: a hello that never ends": lambda: tls(
        b"".join(record(22, LONG_HELLO[at:at + 16000]) for at in range(0, len(LONG_HELLO), 16000))),
    "TLS: a hello byte by byte": lambda: tls(b"".join(record(22, bytes([b])) for b in LONG_HELLO)),
    "TLS: empty records": lambda: tls(record(22, b"") * MOST),
    "TLS: warnings": lambda: tls(record(21, b"\x01\x5a") * MOST),
    "TLS: key updates": lambda: after_handshake(
        lambda call, ssl: (call("SSL_key_update", ssl, 1), call("SSL_do_handshake", ssl))),
    "TLS: a request byte by byte": lambda: after_handshake(lambda call, ssl: call("SSL_write", ssl, b"G", 1)),
}


def processor_ms(process):
    return sum(int(open(f).read().split()[0]) for f in glob.glob(f"/proc/{process.pid}/task/*/schedstat")) / 1e6


def memory_mb(process, which):
    return next(int(line.split()[1]) / 1024 for line in open(f"/proc/{process.pid}/status") if line.startswith(which))


def served(port):
    try:
        with socket.create_connection(("127.0.0.1", port), PATIENCE) as honest:
            honest.sendall(b"GET / HTTP/1.1\r\nHost: site\r\n\r\n")
            return honest.recv(4096).startswith(b"HTTP/1.1 200")
    except OSError:
        return False


def send(clients, story):
    """Until each has sent all, was thrown out, or can get rid of no more."""
    stories = {client: memoryview(story(client)) for client in clients}
    sent, sending = dict.fromkeys(clients, 0), list(clients)
    while sending and (ready := select.select([], sending, [], STALLED)[1]):
        for client in ready:
            try:
                sent[client] += client.send(stories[client][sent[client]:sent[client] + 65536], socket.MSG_DONTWAIT)
                if sent[client] == len(stories[client]):
                    sending.remove(client)
            except OSError:
                sending.remove(client)
    return sum(sent.values()) / 1e6


def play(command, folder, door, story):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as two:
            ports = {"clear": one.getsockname()[1], "tls": two.getsockname()[1], "silent": silent.getsockname()[1]}
        with open(f"{folder}/haproxy.cfg", "w") as f:
            f.write(CONFIG.format(folder=folder, **ports))
        process = subprocess.Popen([*shlex.split(command), "-db", "-f", f.name], stderr=subprocess.DEVNULL)
        clients = []
        try:
            end = time.monotonic() + PATIENCE
            while not served(ports["clear"]):
                if time.monotonic() > end or process.poll() is not None:
                    sys.exit(f"{command} does not listen")
                time.sleep(0.05)
            before, memory = processor_ms(process), memory_mb(process, "VmRSS")
            clients = [socket.create_connection(("127.0.0.1", ports[door])) for _ in range(CLIENTS)]
            sent = send(clients, story)
            honest, spent = served(ports["clear"]), -1

            # What stands in the kernel's buffers is still to be read.
            while (now := processor_ms(process) - before) > spent + 2 and time.monotonic() < end:
                spent = now
                time.sleep(0.2)
            if process.poll() is not None:
                return f"{'it DIED':38}"
            grown = memory_mb(process, "VmHWM") - memory
            return f"{sent:5.1f} MB {now:6.0f} ms {grown:5.1f} MB {'served' if honest else 'NOT SERVED':10}"
        finally:
            process.kill()
            process.wait()
            for client in clients:
                client.close()


if len(sys.argv) < 2:
    sys.exit(__doc__)
with tempfile.TemporaryDirectory() as work:
    pem = os.path.join(work, "site.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=site", "-keyout", pem,
                    "-out", pem], check=True, stderr=subprocess.DEVNULL)
    with open(f"{work}/page", "w") as page:
        page.write("x" * 14000)
    print(f"{'':30}", *(f"{each[-38:]:38}" for each in sys.argv[1:]), sep=" | ")
    for name, make in STORIES.items():
        if os.environ.get("STORY", "") not in name:
            continue
        made = make()
        print(f"{name:30}", *(play(each, work, *made) for each in sys.argv[1:]), sep=" | ", flush=True)
