"""A month's work on booted machines, in front of nginx, DokuWiki and Prometheus, while clients come."""
import http.client
import http.server
import shutil
import socket
import ssl
import threading
import time
from collections import Counter
from typing import NamedTuple

from lab.manual import images
from lab.manual.pages import await_status
from lab.manual.site import FLOATING, INSTALL, SERVERS, boot, invite, on
from lab.slips import authority
from lab.system import WORK, require

IMAGE, AS_IN_THE_MANUAL = images.with_certbot, True
WWW, WIKI, METRICS = "www.example.com", "wiki.example.com", "metrics.example.com"
NGINX, DOKUWIKI, PROMETHEUS, CONTROL = 8080, 8081, 9090, 8000
VISITOR, PEST = "192.168.4.30", "192.168.4.29"
PAGES = {WWW: "/page", WIKI: "/doku.php?id=start", METRICS: "/api/v1/query?query=1"}
# A takeover takes less than a second, and a client repeats a lost SYN after one.
OUTAGE_SECONDS = 3
# It returns at once, as the restart of a unit does.
DEPLOY = f"""#!/bin/sh
exec curl -sf --noproxy '*' "http://{SERVERS[0]}:{CONTROL}/$1/$BUOY_DEPLOY_PORT/$(cat release)"
"""


class Applications:
    """GET /ADDRESS/PORT/RELEASE on the control port restarts a server. The release "broken" passes its checks."""

    def __init__(self, host):
        self.host, self.processes = host, {}
        restart = self.restart

        class Control(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                address, port, release = self.path.split("/")[1:]
                restart(address, int(port), release)
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_):
                pass

        with host.entered():
            control = http.server.HTTPServer((SERVERS[0], CONTROL), Control)
        threading.Thread(target=control.serve_forever, daemon=True).start()

    def restart(self, address, port, release):
        if previous := self.processes.get((address, port)):
            previous.kill()
            previous.wait()
        (home := WORK / f"{address}-{port}").mkdir(exist_ok=True)
        command = {NGINX: self._nginx, DOKUWIKI: self._dokuwiki, PROMETHEUS: self._prometheus}[port]
        self.processes[address, port] = self.host.spawn(*command(home, f"{address}:{port}", release))

    def start(self, port, *addresses):
        """Returns the servers as the commands take them."""
        servers = [f"{address}:{port}" for address in addresses]
        for address in addresses:
            self.restart(address, port, "0")
        require(60, lambda: all(self.host.run("curl", "-sm2", "--noproxy", "*", "-o/dev/null", "-w%{http_code}", server,
                                              check=False) in ("200", "302") for server in servers), "servers listen")
        return " ".join(servers)

    @staticmethod
    def _nginx(home, at, release):
        (home / "nginx.conf").write_text(f"""daemon off; master_process off; pid {home}/pid; events {{}}
            http {{ access_log off; server {{ listen {at}; add_header x-release {release} always;
                location / {{ return 200 "<title>Shop</title>"; }}
                location /page {{ return {500 if release == "broken" else 200} "a page"; }} }} }}""")
        return "nginx", "-e", "stderr", "-c", home / "nginx.conf"

    @staticmethod
    def _dokuwiki(home, at, release):
        if not (home / "data").exists():
            shutil.copytree("/var/lib/dokuwiki/data", home / "data")
        (home / "local.php").write_text(f"<?php $conf['savedir'] = '{home}/data'; $conf['useacl'] = 0;"
                                        "$conf['updatecheck'] = $conf['dnslookups'] = 0;")
        (home / "prepend.php").write_text(f"<?php define('DOKU_CONF', '{home}/'); header('x-release: {release}');")
        return ("php", "-q", "-d", f"auto_prepend_file={home}/prepend.php", "-d", f"session.save_path={home}",
                "-d", "opcache.enable_cli=1", "-S", at, "-t", "/usr/share/dokuwiki")

    @staticmethod
    def _prometheus(home, at, _):
        return ("prometheus", "--config.file=/dev/null", f"--storage.tsdb.path={home}", f"--web.listen-address={at}",
                "--log.level=warn")


class Result(NamedTuple):
    began: float
    ended: float
    name: str
    source: str
    status: int
    release: str


class Clients:
    """Each request has its own TLS connection, and is never repeated. Without a response its status is 0."""

    def __init__(self, host):
        self.host, self.results, self.stopped, self.threads = host, [], threading.Event(), []
        self.context = ssl.create_default_context(cafile=authority.root())
        self.context.verify_flags &= ~ssl.VERIFY_X509_STRICT

    def start(self, name, count, pause, source=VISITOR):
        for _ in range(count):
            self.threads.append(threading.Thread(target=self._visit, args=(name, pause, source), daemon=True))
            self.threads[-1].start()

    def stop(self):
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def next(self, name, count, source=VISITOR):
        began = time.time()

        def own():
            return [r for r in self.results if r.began >= began and (r.name, r.source) == (name, source)]

        require(90, lambda: len(own()) >= count, f"{count} requests for {name}")
        return own()[:count]

    def _visit(self, name, pause, source):
        with self.host.entered():
            while not self.stopped.wait(pause):
                began, outcome = time.time(), self._ask(name, source)
                self.results.append(Result(began, time.time(), name, source, *outcome))

    def _ask(self, name, source):
        client = http.client.HTTPConnection(name)
        try:
            with (socket.create_connection((FLOATING, 443), 10, (source, 0)) as plain,
                  self.context.wrap_socket(plain, server_hostname=name) as client.sock):
                client.request("GET", PAGES[name])
                response = client.getresponse()
                response.read()
                return response.status, response.headers.get("x-release", "")
        except (OSError, http.client.HTTPException):
            return 0, ""


def certificate_for(node, name):
    leaf, mark, key = authority.issue(name=name).partition("-----BEGIN PRIVATE KEY")
    node.write(f"/root/{name}.pem", leaf + authority.root().read_text() + mark + key)
    return f"--cert {name}.pem"


def open_sites(site, applications, clients):
    first, second = site.add(2)
    for node in site.nodes:
        node.write("/usr/local/share/ca-certificates/lab.crt", authority.root().read_text())
        node.write("/root/deploy.sh", DEPLOY, 0o755)
    on(site.nodes, INSTALL, "update-ca-certificates")
    invite(first, f"buoy init --site {WWW} --address {FLOATING} --server {applications.start(NGINX, *SERVERS[:2])} "
           + certificate_for(first, WWW), second)
    await_status(first)
    clients.start(WWW, 4, 0.08)
    for name, port, count in (WIKI, DOKUWIKI, 1), (METRICS, PROMETHEUS, 2):
        servers = applications.start(port, *SERVERS[:2])
        on(second, f"buoy site add {name} --server {servers} {certificate_for(second, name)}")
        clients.start(name, count, 0.2)
    clients.start(WWW, 1, 0.2, PEST)
    return first, second


def test_month_of_three_sites(site):
    def deploy(node, backend, name, release):
        said = on(node, f"echo {release} >release", f"buoy deploy {backend} --each './deploy.sh {{address}}' --watch 3")
        assert {r.release for r in clients.next(name, 6)} == {str(release)}, said

    def cut_power():
        require(60, lambda: any(r.release == "6" for r in clients.results[-50:]), "the first server has its release")
        times["cut"] = time.time()
        first.cut_power()
        times["off"] = time.time()

    site.client.ip(f"address add {PEST}/27 dev eth0")
    applications, clients, times = Applications(site.servers), Clients(site.client), {}
    first, second = open_sites(site, applications, clients)
    deploy(first, "web", WWW, 1)
    deploy(second, WIKI, WIKI, 2)

    status, said = first.attempt("echo broken >release; buoy deploy web --each './deploy.sh {address}'", 120)
    assert status == 2 and "web/web1 stays out" in said, said
    assert {(r.status, r.release) for r in clients.next(WWW, 50)} == {(200, "1")}
    deploy(first, "web", WWW, 4)

    applications.start(NGINX, SERVERS[2])
    on(second, f"buoy server add web {SERVERS[2]}:{NGINX} --share 5%")
    assert sum(r.release == "0" for r in clients.next(WWW, 400)) in range(8, 35)
    on(second, "buoy server share web/web3 20%")
    assert sum(r.release == "0" for r in clients.next(WWW, 200)) in range(25, 56)
    print(on(first, "buoy server list"))
    on(first, "buoy server remove web/web3")
    deploy(second, WIKI, WIKI, 5)

    times["pause"] = time.time()
    on(first, f"buoy site pause {METRICS} --for 30m")
    on(first, f"buoy block {PEST} --for 1h")
    times["blocked"] = time.time()
    assert site.owners() == [first]
    (failover := threading.Thread(target=cut_power)).start()
    deploy(second, "web", WWW, 6)
    failover.join()
    deploy(second, WIKI, WIKI, 7)
    boot(first)
    await_status(first, seconds=90)
    times["resume"] = time.time()
    on(first, f"buoy site resume {METRICS}", f"buoy unblock {PEST}")
    times["resumed"] = time.time()

    deploy(first, "web", WWW, 8)
    deploy(first, WIKI, WIKI, 9)
    deploy(second, "web", WWW, 10)
    clients.stop()
    for node in site.nodes:
        await_status(node)
    print(on(second, "buoy traffic"))
    judge(clients.results, times)


def judge(results, times):
    def kind(r):
        is_held = r.ended >= times["pause"] and r.began <= times["resumed"]
        if r.status == 200:
            return "served"
        if is_held and (r.source, r.status) == (PEST, 0):
            return "blocked"
        if is_held and (r.name, r.status) == (METRICS, 503):
            return "paused"
        if r.status == 0 and r.ended >= times["cut"] and r.began <= times["off"] + OUTAGE_SECONDS:
            return "hit by the power cut"
        return "broken release" if (r.status, r.release) == (500, "broken") else "failed"

    print(len(results), "requests:", dict(kinds := Counter(map(kind, results))))
    assert [r for r in results if kind(r) == "failed"] == []
    assert 0 < kinds["broken release"] < 30
    held = [r for r in results if r.name == METRICS or r.source == PEST]
    assert [r for r in held if r.status == 200 and r.began >= times["blocked"] and r.ended <= times["resume"]] == []
    assert {(r.name, r.status) for r in held if r.began > times["resumed"]} == {(METRICS, 200), (WWW, 200)}
