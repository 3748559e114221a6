"""Two sites behind a pair, with servers that name themselves and clients that know what they should get."""
import contextlib
import http.client
import itertools
import socket
import ssl
import threading
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from .daily import ADDRESS, CLIENT, Site
from .network import Host
from .slips import authority
from .stack import HAPROXY_CFG, RUNTIME_API, Stack
from .system import require

WWW, SHOP, OFFICE, CA = "www.site.test", "shop.site.test", "10.7.0.200", "/etc/site-ca.pem"
MAIN_PEM, SHOP_PEM = "/etc/haproxy/certs/main.pem", "/etc/haproxy/certs/shop.pem"
BACKENDS = {8080: "web", 8081: "web", 8082: "api", 8083: "shop", 8084: "beta", 8085: "web"}
PAGES = {"web": ("/", "/assets/app.js", "/about", "/admin", "/health"), "api": ("/api/items",), "shop": ("/", "/cart"),
         "beta": ("/",)}
CONFIG = f"""global
  stats socket {RUNTIME_API} level admin
  user nobody
userlist staff
  user operator insecure-password secret
defaults
  mode http
  timeout connect 2s
  timeout client 1m
  timeout server 1m
frontend http
  bind :80
  http-request redirect scheme https code 301
frontend https
  bind {ADDRESS}:443 ssl crt /etc/haproxy/certs/
  stick-table type ipv6 size 1k expire 10s store http_req_rate(10s)
  http-request track-sc0 src
  http-request deny deny_status 429 if {{ sc_http_req_rate(0) gt 100 }}
  http-request deny if {{ path_beg /admin }} !{{ src {OFFICE}/29 }}
  http-request auth if {{ path_beg /admin }} !{{ http_auth(staff) }}
  use_backend shop if {{ req.hdr(host) -i {SHOP} }}
  use_backend api if {{ path_beg /api/ }}
  use_backend beta if {{ req.cook(beta) -m str 1 }}
  default_backend web
backend web
  server web1 {CLIENT}:8080 check
  server web2 {CLIENT}:8081 check
backend api
  server api1 {CLIENT}:8082 check
backend shop
  server shop1 {CLIENT}:8083 check
backend beta
  server beta1 {CLIENT}:8084 check
"""


@dataclass(frozen=True)
class Visit:
    host: str
    path: str
    right: str = ""
    method: str = "GET"
    port: int = 443
    source: str = ""
    headers: Mapping[str, str] = field(default_factory=dict)


MIX = [*[Visit(WWW, "/", "200 web")] * 7, *[Visit(WWW, "/assets/app.js", "200 web")] * 2,
       *[Visit(WWW, "/api/items", "200 api")] * 3, *[Visit(SHOP, "/", "200 shop")] * 2,
       Visit(SHOP, "/cart", "200 shop", "POST"), Visit(WWW, "/about", "200 web"), Visit(WWW, "/admin", "403 "),
       Visit(WWW, "/admin", "200 web", source=OFFICE, headers={"Authorization": "Basic b3BlcmF0b3I6c2VjcmV0"}),
       Visit(WWW, "/", "200 beta", headers={"Cookie": "beta=1"}), Visit(WWW, "/", f"301 https://{WWW}/", port=80)]


class Servers:
    """Each responds with its address and the path that it got. `asked` has the headers of all requests."""

    def __init__(self, host: Host, ports: Iterable[int], has_pages: bool = False) -> None:
        self.asked, self._has_pages = list[str](), has_pages
        for port in ports:
            listener = host.socket(CLIENT)
            listener.bind(("", port))
            listener.listen(99)
            threading.Thread(target=self._accept, args=[listener], daemon=True).start()

    def _accept(self, listener: socket.socket) -> None:
        while True:
            threading.Thread(target=self._respond, args=[listener.accept()[0]], daemon=True).start()

    def _respond(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError), connection:
            connection.settimeout(5)
            head = b""
            while not head.endswith(b"\r\n\r\n") and (more := connection.recv(9999)):
                head += more
                if self._has_pages and not head[:3].isalpha():
                    return
            lines = [line for line in head.decode("latin-1").split("\r\n") if line.endswith((" HTTP/1.1", " HTTP/1.0"))]
            if not lines:
                return
            self.asked.append(head.decode("latin-1"))
            (address, port), path = connection.getsockname(), lines[0].split(" ")[-2]
            is_known = not self._has_pages or path in PAGES[BACKENDS[port]]
            name = BACKENDS[port] if self._has_pages else f"{address}:{port} {path}"
            time.sleep(0.15 if name == "api" else 0)
            connection.sendall(f"HTTP/1.1 {200 if is_known else 404} -\r\nx-server: {name}\r\ncontent-length: 0\r\n"
                               "connection: close\r\n\r\n".encode("latin-1"))


def fetch(client: Host, visit: Visit, address: str = ADDRESS, tls: ssl.SSLContext | None = None) -> str:
    """The status, and the server's name or the redirect's target. A failure gives the name of its exception."""
    connection = http.client.HTTPConnection(visit.host)
    try:
        connection.sock = client.socket(address)
        connection.sock.settimeout(3)
        connection.sock.bind((visit.source, 0))
        connection.sock.connect((address, visit.port))
        if tls:
            connection.sock = tls.wrap_socket(connection.sock, server_hostname=visit.host)
        connection.request(visit.method, visit.path, headers={"User-Agent": "client", **visit.headers})
        response = connection.getresponse()
        return f"{response.status} {response.getheader('x-server') or response.getheader('location', '')}"
    except (OSError, http.client.HTTPException) as error:
        return type(error).__name__
    finally:
        connection.close()


class TwoSites(Site):
    """Clients send 20 requests a second, and one probe asks for the first site's start page."""

    def __init__(self, stack: Stack | None = None, count: int = 2) -> None:
        super().__init__(stack, count=count)
        self.active, self.passive = self.nodes[:2]
        self.client.ip(*(f"address add 10.7.0.{last}/24 dev eth0" for last in (101, 102, 103, 104, 200)))
        self.servers = Servers(self.client, BACKENDS, has_pages=True)
        self.files = {HAPROXY_CFG: CONFIG, MAIN_PEM: authority.issue(name=WWW), SHOP_PEM: authority.issue(name=SHOP)}
        self.failed, self.sent, self._is_over = list[str](), 0, threading.Event()
        self.tls = ssl.create_default_context(cafile=authority.root())
        for node in self.nodes:
            node.write(CA, authority.root().read_text())
        self.put(self.files)
        self.active.shell(f"buoy apply --force && buoy probe add https://{WWW}/ --ca {CA}")
        threading.Thread(target=self._visit_all, daemon=True).start()
        require(30, lambda: self.sent >= 3 * len(MIX), "the clients have sent their requests")
        self.await_ok()

    def put(self, files: Mapping[str, str]) -> None:
        """Makes these the active node's files. An empty text removes its file."""
        self.active.shell("rm -f /etc/haproxy/certs/*")
        for path, text in files.items():
            if text:
                self.active.write(path, text)

    def close(self) -> None:
        self._is_over.set()

    def _visit_all(self) -> None:
        for turn in itertools.count():
            if self._is_over.wait(0.05):
                return
            threading.Thread(target=self._visit, args=[MIX[turn * 7 % len(MIX)], turn], daemon=True).start()

    def _visit(self, visit: Visit, turn: int) -> None:
        source = visit.source or f"10.7.0.{101 + turn // len(MIX) % 2 * 2 + turn % 2}"
        got = fetch(self.client, replace(visit, source=source), tls=self.tls if visit.port == 443 else None)
        self.sent += 1
        if got != visit.right:
            self.failed.append(f"{visit.host}{visit.path}: {got}")
