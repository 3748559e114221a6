"""Two nodes and a floating IP in throw-away namespaces. This process is their client and their server."""
import http.client
import http.server
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import threading
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.environ.get("BUOY_PROGRAM") or str(ROOT / "out" / "buoy")
HERE, VIP = "10.8.0.9", "10.8.0.50"
SERVER_PORTS = range(7001, 7005)
WORK = Path("/run/pair")
HEAD = """global
  stats socket /run/admin.sock level admin
  maxconn 500
  nbthread 1
defaults
  mode http
  timeout connect 2s
  timeout client 1h
  timeout server 1h
"""
COROSYNC = """totem {{
  version: 2
  cluster_name: pair
  token: {token}
  {cipher}
}}
nodelist {{
  node {{
    ring0_addr: 10.8.0.1
    name: n1
    nodeid: 1
  }}
  node {{
    ring0_addr: 10.8.0.2
    name: n2
    nodeid: 2
  }}
}}
quorum {{
  provider: corosync_votequorum
  two_node: 1
}}
"""
RESOURCES = f"""property stonith-enabled=no
rsc_defaults resource-stickiness=100
primitive address IPaddr2 params ip={VIP} op monitor interval=20
primitive haproxy haproxy params conffile=/mnt/etc/haproxy.cfg op monitor interval=20
order o Mandatory: address haproxy
colocation c inf: address haproxy
"""


def sh(line):
    subprocess.run(line, shell=True, check=True)


def until(what, condition, seconds=60):
    """The first true value of a condition. A socket that is not there yet counts as false."""
    limit, error = time.monotonic() + seconds, ""
    while True:
        try:
            if value := condition():
                return value
        except (OSError, http.client.HTTPException) as e:
            error = f" ({e!r})"
        assert time.monotonic() < limit, f"not within {seconds} s: {what() if callable(what) else what}{error}"
        time.sleep(0.03)


def certificate(name):
    """A certificate with its key, in PEM."""
    return subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
         "-subj", f"/CN={name}", "-keyout", "-", "-out", "-"], capture_output=True, text=True, check=True).stdout


def tls_context():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def get(port, path="/", host=VIP, tls=False, headers=None):
    """Status, body and the certificate of one request on a new connection."""
    c = (http.client.HTTPSConnection(host, port, timeout=3, context=tls_context()) if tls
         else http.client.HTTPConnection(host, port, timeout=3))
    try:
        c.connect()
        shown = c.sock.getpeercert(True) if tls else None
        c.request("GET", path, headers=headers or {})
        response = c.getresponse()
        return response.status, response.read().decode(), shown
    finally:
        c.close()


class Server(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        body = f"{self.server.server_port} {self.headers.get('x-value')}".encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%s" % (len(body), body))


def serve():
    sh(f"mount -t tmpfs t /run; mkdir {WORK}; ip link set lo up; ip link add lan type bridge;"
       f"ip link set lan address 02:00:00:00:08:09 up; ip addr add {HERE}/24 dev lan")
    for port in SERVER_PORTS:
        server = http.server.ThreadingHTTPServer((HERE, port), Server)
        server.handle_error = lambda *_: None
        threading.Thread(target=server.serve_forever, daemon=True).start()


class Node:
    """A machine. /mnt/etc and /mnt/state are its disks, and /run is lost with its power."""

    def __init__(self, number, files):
        self.number, self.name, self.address = number, f"n{number}", f"10.8.0.{number}"
        self.disk, self.keeper, self.pid, self.boots = WORK / self.name, None, None, 0
        for part in ("etc", "state"):
            sh(f"mkdir -p {self.disk}/{part}; mount -t tmpfs -o size=300m t {self.disk}/{part}")
        for name, text in files.items():
            self.write(name, text)

    def write(self, name, text, mode=0o644):
        path = self.disk / "etc" / name
        path.parent.mkdir(exist_ok=True)
        fresh = path.with_name(".fresh")
        fresh.write_text(text)
        fresh.chmod(mode)
        fresh.rename(path)

    def read(self, name):
        return (self.disk / "etc" / name).read_text()

    def boot(self):
        self.boots += 1
        self.run = WORK / f"{self.name}.{self.boots}"
        self.run.mkdir()
        self.port = f"p{self.number}.{self.boots}"
        self.keeper = subprocess.Popen(
            ["unshare", "-mnup", "--fork", "--kill-child", "--mount-proc", "bash", "-c",
             f"mount --rbind {self.disk} /mnt; mount --bind {self.run} /run; hostname {self.name}; touch /run/up;"
             "while :; do sleep 99 & wait; done"], stderr=subprocess.DEVNULL)
        until(f"{self.name} boots", (self.run / "up").exists)
        self.pid = int(Path(f"/proc/{self.keeper.pid}/task/{self.keeper.pid}/children").read_text())
        sh(f"ip link add {self.port} type veth peer name eth0 address 02:00:00:00:08:0{self.number} netns {self.pid};"
           f"ip link set {self.port} master lan up; nsenter -t {self.pid} -n bash -c "
           f"'ip link set lo up; ip addr add {self.address}/24 dev eth0; ip link set eth0 up;"
           f"ip route add default via {HERE}; : </dev/tcp/{HERE}/7001'")  # An early takeover needs a known neighbour.

    def inside(self, *words):
        return ["nsenter", "-t", str(self.pid), "-m", "-n", "-u", "-p", "env", "BUOY_STATE=/mnt/state", "HOME=/run",
                *words]

    def spawn(self, *words):
        with open(self.disk / "log", "a") as log:
            return subprocess.Popen(self.inside(*words), stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def start(self, program=PROGRAM):
        self.daemon = self.spawn(program, "cluster", "-c", "/mnt/corosync.conf", "--authkey", "/mnt/authkey")

    def power_off(self):
        if self.keeper:
            sh(f"ip link set {self.port} down")
            os.kill(self.pid, signal.SIGKILL)
            self.keeper.wait()
            self.keeper = None

    def kill(self, pid_file):
        subprocess.run(self.inside("sh", "-c", f"kill -KILL $(cat {pid_file})"), check=True)

    def buoy(self, *words, given="", status=0):
        """What a command printed. Its exit status must be that one, unless that is None."""
        r = subprocess.run(self.inside(PROGRAM, *words), input=given, text=True, timeout=150,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert status in (None, r.returncode), f"buoy {' '.join(words)} on {self.name}: {r.returncode}\n{r.stdout}"
        return r.stdout

    def ask(self, command):
        """A command of the runtime API."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(30)
            s.connect(str(self.run / "admin.sock"))
            s.sendall(command.encode() + b"\n")
            return s.makefile().read().strip()

    def call(self, command, body=None):
        """A request to the daemon, without the cost of a process."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(120)
            s.connect(str(self.run / "buoy" / "cluster.sock"))
            request = json.dumps({"Command": command, "Arguments": {}, "Body": body and json.dumps(body)}).encode()
            s.sendall(struct.pack(">I", len(request)) + request)
            stream = s.makefile("rb")
            if len(head := stream.read(4)) < 4:
                raise ConnectionResetError
            response = json.loads(stream.read(struct.unpack(">I", head)[0]))
            assert response["Status"] == 0, response
            return json.loads(response["Output"])

    def balancer(self):
        """The process that answers on the socket."""
        return next(line for line in self.ask("show info").splitlines() if line.startswith("Pid:")).split()[1]


class Pair:
    """With the resources of buoy init."""

    def __init__(self, files, token=1000, encrypted=True):
        self.nodes = [Node(1, files), Node(2, files)]
        key = os.urandom(256)
        for node in self.nodes:
            cipher = "crypto_cipher: aes256\n  crypto_hash: sha256" if encrypted else ""
            (node.disk / "corosync.conf").write_text(COROSYNC.format(token=token, cipher=cipher))
            (node.disk / "authkey").write_bytes(key)
            (node.disk / "authkey").chmod(0o400)
            node.boot()
            node.start()
        until("both nodes are members", lambda: all(self.members(n) == 2 for n in self.nodes))
        self.nodes[0].buoy("crm", "configure", given=RESOURCES)
        self.settle()

    @staticmethod
    def members(node):
        return sum(m["Present"] for m in node.call("membership")["Members"])

    def other(self, node):
        return self.nodes[2 - node.number]

    @property
    def passive(self):
        return self.other(self.active)

    def settle(self):
        """Waits until one node serves and the other could take over early."""
        def serving():
            reports = [n.call("membership") for n in self.nodes]
            names = {r.get("Serving", {}).get("address") for r in reports}
            ready = all([t.get("Obstacle") for t in r.get("Takeovers", [])] == [None] for r in reports)
            return ready and len(names) == 1 and next((n for n in self.nodes if n.name in names), None)
        self.active = until(lambda: self.nodes[0].buoy("crm", "status", status=None), serving)
        until("the balancer is started", (self.active.run / "haproxy.pid").exists)

    def move(self):
        previous, following = self.active, self.passive
        following.buoy("crm", "-w", "node", "standby", previous.name)
        following.buoy("crm", "-w", "node", "online", previous.name)
        self.settle()
        assert self.active is following

    def crash(self, node=None):
        """Returns the node that has lost its power."""
        node = node or self.active
        node.power_off()
        self.active = self.other(node)
        until("the other node serves",
              lambda: self.active.call("membership")["Serving"] == {"address": self.active.name})
        return node

    def revive(self, node):
        until("the loss is noticed", lambda: self.members(self.other(node)) == 1)
        node.boot()
        node.start()
        self.settle()

    def kill_balancer(self):
        before = self.active.balancer()
        self.active.kill("/run/haproxy.pid")
        until("another balancer runs", lambda: self.active.balancer() != before)
        self.active.buoy("crm", "-w", "resource", "cleanup", "haproxy")
        self.settle()

    def kill_daemon(self, node):
        node.kill("/run/buoy/cluster.pid")
        node.daemon.wait()
        node.start()
        until("it is a member again", lambda: all(self.members(n) == 2 for n in self.nodes))
        node.buoy("crm_resource", "--wait")
        self.settle()
