"""A small shop on a pair, and its clients from many addresses. As a program it is the servers, or some clients."""
import asyncio
import contextlib
import json
import random
import sys
import time
from pathlib import Path

from .daily import ADDRESS, CLIENT, Site
from .stack import HAPROXY_CFG, RUNTIME_API
from .system import WORK, require

HOST = "www.shop.test"
GOOD, OTHER_APPLICATION, BROKEN, CLOSED = (8081, 8082, 8083), 8084, 8085, 8099
CONFIG = f"""global
  stats socket {RUNTIME_API} level admin
  tune.bufsize 16384
defaults
  mode http
  timeout connect 2s
  timeout client 30s
  timeout server 30s
  timeout http-request 10s
  timeout queue 10s
frontend shop
  bind :80
  http-request set-header X-Forwarded-Proto https
  # rules
  default_backend web
backend web
  option httpchk GET /health
  cookie SRV insert indirect nocache
  default-server check inter 1s
  server web1 {CLIENT}:8081 cookie a
  server web2 {CLIENT}:8082 cookie b
  server web3 {CLIENT}:8083 cookie c
  server old {CLIENT}:{BROKEN} weight 0
  server sorry {CLIENT}:{OTHER_APPLICATION} backup
"""
PATHS = {"/": 10, "/page": 15, "/reports/7": 12, "/cart": 20, "/api?v=2": 18, "/upload": 13, "/big": 12}


class Shop(Site):
    """`background` is the share of requests that the servers fail at all times."""

    def __init__(self, background: float = 0, config: str = CONFIG) -> None:
        super().__init__()
        self.trouble, self.results = WORK / "trouble", WORK / "results"
        self.client.ip("route add local 10.8.0.0/16 dev lo")
        self._run("servers", str(self.trouble), str(background))
        require(20, lambda: f":{BROKEN}" in self.client.run("ss", "-Hltn"), "the servers listen")
        self.restore(config)
        self.nodes[0].shell(f"buoy probe add http://{HOST}/")

    def _run(self, *arguments: str) -> None:
        self.client.spawn("env", f"PYTHONPATH={Path(__file__).parents[1]}", sys.executable, "-Bm", "lab.crowd",
                          *arguments, own_cpu_share=True)

    def start_clients(self, kind: str = "shoppers", rate: float = 20) -> None:
        """`kind` is shoppers, scanner or flood."""
        self._run(kind, str(self.results), str(rate))

    def restore(self, config: str = CONFIG) -> None:
        self.nodes[0].write(HAPROXY_CFG, config)
        self.nodes[0].shell("buoy apply --force")

    def shoppers_since(self, since: float) -> list[int]:
        """The status that each has got, or 0."""
        lines = self.results.read_text().splitlines(keepends=True) if self.results.exists() else []
        return [status for at, status in (json.loads(line) for line in lines if line.endswith("\n")) if at >= since]

    def await_shoppers(self, count: int) -> None:
        """Returns when so many in a row were served."""
        began = time.time()
        require(90, lambda: [0 < s < 400 for s in self.shoppers_since(began)[-count:]] == [True] * count,
                f"{count} shoppers are served")


def status_for(port: int, method: str, target: str, headers: dict[str, str]) -> int:
    if target in ("/health", "/"):
        return 200
    if port not in GOOD:
        return 500 if port == BROKEN else 404
    if headers.get("host") != HOST or target not in (*PATHS, "/login"):
        return 404
    if target == "/cart" and f"sid={port}" not in headers.get("cookie", ""):
        return 401
    if target.startswith("/api") and ("authorization" not in headers or headers.get("x-forwarded-proto") != "https"):
        return 403
    if target == "/upload":
        return 201 if (method, headers.get("content-type")) == ("POST", "text/plain") else 415
    return 200


async def serve(trouble: Path, background: float) -> None:
    """While the file `trouble` names a port, that server closes connections for all pages but the first."""
    chance = random.Random(1)

    async def converse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        port = writer.get_extra_info("sockname")[1]
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, ValueError):
            while (first := (await reader.readline()).decode()).endswith(" HTTP/1.1\r\n") or "/health" in first:
                method, target, _ = first.split(" ")
                headers = {}
                while line := (await reader.readline()).decode().strip():
                    name, _, value = line.partition(": ")
                    headers[name.lower()] = value
                await reader.readexactly(int(headers.get("content-length", 0)))
                await asyncio.sleep(0.3 if target.startswith("/reports") else 0)
                status = status_for(port, method, target, headers)
                if target not in ("/health", "/"):
                    if trouble.exists() and str(port) in trouble.read_text():
                        return
                    status = 500 if chance.random() < background or target == "/crash" else status
                cookie = f"set-cookie: sid={port}\r\n" if target == "/login" else ""
                writer.write(f"HTTP/1.1 {status} X\r\n{cookie}content-length: 4\r\n\r\nshop".encode())

    for port in (*GOOD, OTHER_APPLICATION, BROKEN):
        await asyncio.start_server(converse, CLIENT, port)
    await asyncio.Event().wait()


async def ask(source: str, target: str, cookies: dict[str, str]) -> int:
    """A part of the headers, and the body of an upload, take their time, as over a mobile network."""
    lines = [f"{'POST' if target == '/upload' else 'GET'} {target} HTTP/1.1", f"host: {HOST}", "connection: close",
             "user-agent: Mozilla/5.0", "cookie: " + "; ".join(f"{name}={value}" for name, value in cookies.items())]
    lines += {"/api?v=2": ["authorization: Bearer t"], "/upload": ["content-type: text/plain", "content-length: 4"],
              "/big": [f"x-token-{n}: {'x' * 300}" for n in range(20)]}.get(target, [])
    head = ("\r\n".join(lines) + "\r\n\r\n").encode()
    parts = {"/big": [head[:1400], head[1400:]], "/upload": [head, b"body"]}.get(target, [head])
    try:
        async with asyncio.timeout(4):
            reader, writer = await asyncio.open_connection(ADDRESS, 80, local_addr=(source, 0))
            with contextlib.closing(writer):
                for number, part in enumerate(parts):
                    await asyncio.sleep(0.2 * number)
                    writer.write(part)
                response = (await reader.readuntil(b"\r\n\r\n")).decode().split("\r\n")
    except (OSError, EOFError):
        return 0
    for line in response:
        if line.lower().startswith("set-cookie: "):
            name, _, value = line[12:].split(";")[0].partition("=")
            cookies[name] = value
    return int(response[0].split(" ")[1])


async def visit(kind: str, results: Path, rate: float) -> None:
    chance = random.Random(2)
    jars: dict[str, dict[str, str]] = {f"10.8.1.{n}": {} for n in range(1, 61)}

    async def shop() -> None:
        source = chance.choice(list(jars))
        target = chance.choices(list(PATHS), list(PATHS.values()))[0] if "sid" in jars[source] else "/login"
        status = await ask(source, target, jars[source])
        if status == 401:
            jars[source].clear()
        with results.open("a") as file:
            print(json.dumps([time.time(), status]), file=file)

    async def scan() -> None:
        """It comes in bursts, each from a new address."""
        burst, second = divmod(int(time.time()), 7)
        if second < 3:
            await ask(f"10.8.2.{burst % 250 + 1}", chance.choice(["/", "/crash", "/.env", "/wp-login.php"]), {})

    async def flood() -> None:
        """It changes between a page that works and one that fails."""
        await ask("10.8.3.1", "/crash" if int(time.time()) % 11 < 3 else "/page", {})

    async with asyncio.TaskGroup() as running:
        while True:
            running.create_task({"shoppers": shop, "scanner": scan, "flood": flood}[kind]())
            await asyncio.sleep(1 / rate)


if __name__ == "__main__":
    role, path, number = sys.argv[1], Path(sys.argv[2]), float(sys.argv[3])
    asyncio.run(serve(path, number) if role == "servers" else visit(role, path, number))
