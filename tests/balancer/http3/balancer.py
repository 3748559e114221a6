"""A balancer with a QUIC bind and a server behind it, in the current directory and network namespace."""
import contextlib
import hashlib
import http.server
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import threading
import time
import urllib.request

from .loop import wait

PORT, ORIGIN = 4433, 8000
PATTERN = random.Random(1).randbytes(1 << 23)
COMMON = f"""
defaults
  mode http
  timeout client 60s
  timeout client-hs 60s
  timeout server 600s
  timeout connect 60s
  log stdout format raw local0
  log-format "%ci %fi:%fp %ft %ST %ts %r"
  default_backend origin
backend origin
  http-request return content-type text/plain lf-string %[pid] if {{ path /pid }}
  server origin 127.0.0.1:{ORIGIN}
frontend metrics
  bind 127.0.0.1:8001
  http-request use-service prometheus-exporter
"""


def frontend(port=PORT, options="", rules="", address="quic4@"):
    return f"frontend f{port}\n  bind {address}:{port} ssl crt site.pem {options}\n{rules}\n"


def digest(data):
    return hashlib.sha256(data).hexdigest()


def make_certificate(name):
    pathlib.Path(f"{name}.pem").write_bytes(subprocess.check_output(
        f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -keyout -".split(),
        stderr=subprocess.DEVNULL))


class Handler(http.server.BaseHTTPRequestHandler):
    """GET /NUMBER gives so many bytes, and POST the digest of its body. /held waits until the test lets it go."""
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True
    RAW = {"/chunked": b"transfer-encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\nx-sum: 3\r\n\r\n",
           "/unsized": b"\r\nabc", "/cut": b"content-length: 9\r\n\r\nabc"}

    def do_GET(self):
        self.hold()
        if self.path in self.RAW:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\n" + self.RAW[self.path])
            self.close_connection = True
        else:
            self.respond(PATTERN[:int(self.path[1:])] if self.path[1:].isdigit() else str(self.headers).encode())

    do_HEAD = do_GET

    def do_POST(self):
        self.hold()
        if self.path == "/early":
            self.wfile.write(b"HTTP/1.1 413 Too Large\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
            self.connection.shutdown(socket.SHUT_WR)
            self.rfile.read()
            return
        body = bytearray(self.rfile.read(int(self.headers.get("content-length", 0))))
        if "transfer-encoding" in self.headers:
            while size := int(self.rfile.readline(), 16):
                body += self.rfile.read(size + 2)[:-2]
            body += b"".join(iter(lambda: self.rfile.readline().strip(), b""))
        self.respond(digest(body).encode())

    do_PUT = do_PATCH = do_POST

    def hold(self):
        if self.path == "/crash-later":
            time.sleep(0.3)
        if self.path in ("/crash", "/crash-later"):
            raise ConnectionAbortedError
        if self.path == "/held":
            self.server.held.append(release := threading.Event())
            release.wait()

    def respond(self, body):
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncontent-length: %d\r\n\r\n" % len(body)
                         + body * (self.command != "HEAD"))


class Origin(http.server.ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self):
        super().__init__(("127.0.0.1", ORIGIN), Handler)
        self.held = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def next_held(self):
        """The event that lets the next request for /held go."""
        return wait(lambda: self.held).pop()

    def handle_error(self, *_):
        """Tests cancel requests."""


class Balancer:
    """It has started when it is made. As a context it fails the test after an internal error."""
    command = [os.environ.get("HAPROXY", "haproxy")]

    def __init__(self, sections=frontend(), settings="", arguments=(), inherits=(), **environment):
        self.directory = pathlib.Path.cwd()
        pathlib.Path("haproxy.cfg").write_text(
            f"global\nnbthread 2\nmaxconn 2000\nstats socket {self.directory}/sock level admin expose-fd listeners\n"
            f"{settings}{COMMON}{sections}")
        ready, theirs = os.pipe()
        with open("output", "a") as output:
            self.process = subprocess.Popen(
                [*self.command, "-db", "-f", "haproxy.cfg", *arguments], stdout=output, stderr=output,
                pass_fds=[theirs, *inherits], start_new_session=True,
                env={**os.environ, "BUOY_READY_FD": str(theirs), **environment})
        os.close(theirs)
        with open(ready) as pipe:
            assert pipe.read(1), self.output
        self.pid = self.process.pid

    def __enter__(self):
        return self

    def __exit__(self, *_):
        status = self.process.poll()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, signal.SIGKILL)
        self.process.wait()
        assert not status and "Internal error" not in self.output, self.output

    @property
    def output(self):
        return (self.directory / "output").read_text()

    def logs(self, text):
        wait(lambda: text in self.output)

    def api(self, command):
        with socket.socket(socket.AF_UNIX) as api:
            api.connect(f"{self.directory}/sock")
            api.sendall(f"{command}\n".encode())
            return api.makefile().read()

    @staticmethod
    def metric(name):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        page = direct.open("http://127.0.0.1:8001/metrics?scope=buoy").read().decode()
        return int(re.search(rf"^buoy_balancer_quic_{name} (\d+)", page, re.M)[1])
