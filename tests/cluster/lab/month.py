"""A pair in front of applications that can be deployed, under load. As a program it is those, or the clients."""
import asyncio
import contextlib
import json
import ssl
import sys
import time
from collections import Counter
from pathlib import Path

from .daily import ADDRESS, CLIENT, Site
from .stack import HAPROXY_CFG, RUNTIME_API
from .system import WORK, require

WWW, SHOP = "www.example.com", "shop.example.com"
CONTROL, PORTS = 8000, range(8081, 8086)
# A page takes longer than the time between two clients, so a server that gets them all is never idle.
START_SECONDS, PAGE_SECONDS = 3, 0.15
CONFIG = f"""global
\tstats socket {RUNTIME_API} level admin
defaults
\tmode http
\ttimeout connect 2s
\ttimeout client 30s
\ttimeout server 30s
frontend http
\tbind :80
\tdefault_backend web   # the first site
backend web
\toption httpchk GET /health
\tserver web1 {CLIENT}:8081 check
\tserver web2 {CLIENT}:8082 check
"""
# It returns at once, as the restart of a unit does, and the application listens again some seconds later.
DEPLOY = f"""#!/bin/sh
echo "$1:$BUOY_DEPLOY_PORT" >>deployed
exec curl -sf -o /dev/null --noproxy '*' "http://$1:{CONTROL}/$BUOY_DEPLOY_PORT/$(cat release)"
"""


class Month(Site):
    """Each response has the port of its server as its body."""

    def __init__(self, config: str = CONFIG) -> None:
        super().__init__()
        self.results = WORK / "results"
        self._run("applications")
        require(20, lambda: f":{CONTROL}" in self.client.run("ss", "-Hltn"), "the applications listen")
        self.nodes[0].write(HAPROXY_CFG, config)
        self.nodes[0].shell("buoy apply --force")
        for node in self.nodes:
            node.write("/root/deploy.sh", DEPLOY)
            node.shell("chmod +x deploy.sh; echo 200 >release")

    def _run(self, *arguments: str) -> None:
        self.client.spawn("env", f"PYTHONPATH={Path(__file__).parents[1]}", sys.executable, "-Bm", "lab.month",
                          *arguments, own_cpu_share=True)

    def start_clients(self, scheme: str = "http", host: str = WWW) -> None:
        self._run("clients", str(self.results), scheme, host)
        self.await_responses(20, host)

    def responses(self, since: float = 0, host: str = WWW) -> list[tuple[int, int]]:
        """The status and the server's port that each client has got, or zeros."""
        lines = self.results.read_text().splitlines(keepends=True) if self.results.exists() else []
        rows = (json.loads(line) for line in lines if line.endswith("\n"))
        return [(status, port) for at, name, status, port in rows if at >= since and name == host]

    def await_responses(self, count: int, host: str = WWW) -> Counter[int]:
        """Counts the next responses by their server's port."""
        began = time.time()
        require(90, lambda: len(self.responses(began, host)) >= count, f"{count} responses")
        return Counter(port for _, port in self.responses(began, host)[:count])

    def failures(self, since: float = 0, host: str = WWW) -> list[tuple[int, int]]:
        return [response for response in self.responses(since, host) if response[0] != 200]


async def applications() -> None:
    """GET /PORT/STATUS on the control port restarts that application. Its health page passes with every status."""
    statuses = dict.fromkeys(PORTS, 200)
    servers: dict[int, asyncio.Server] = {}

    async def converse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        port = writer.get_extra_info("sockname")[1]
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError):
            target = (await reader.readuntil(b"\r\n\r\n")).decode().split(" ")[1]
            if port == CONTROL:
                restarted, status = map(int, target.split("/")[1:])
                servers[restarted].close()
                statuses[restarted] = status
                running.create_task(listen(restarted, START_SECONDS))
            await asyncio.sleep({"/page": PAGE_SECONDS, "/endless": 600}.get(target, 0))
            status = statuses[port] if target == "/page" else 200
            writer.write(f"HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: 4\r\n\r\n{port}".encode())

    async def listen(port: int, delay: float = 0) -> None:
        await asyncio.sleep(delay)
        servers[port] = await asyncio.start_server(converse, CLIENT, port)

    async with asyncio.TaskGroup() as running:
        for each in (*PORTS, CONTROL):
            await listen(each)
        await asyncio.Event().wait()


async def clients(results: Path, scheme: str, host: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

    async def ask() -> None:
        began, status, port = time.time(), 0, 0
        with contextlib.suppress(OSError, IndexError, ValueError):
            async with asyncio.timeout(10):
                reader, writer = await (asyncio.open_connection(ADDRESS, 80) if scheme == "http" else
                                        asyncio.open_connection(ADDRESS, 443, ssl=context, server_hostname=host))
                with contextlib.closing(writer):
                    writer.write(f"GET /page HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n".encode())
                    response = await reader.read()
                    status = int(response.split(b" ")[1])
                    port = int(response[-4:])
        with results.open("a") as file:
            print(json.dumps([began, host, status, port]), file=file)

    async with asyncio.TaskGroup() as running:
        while True:
            running.create_task(ask())
            await asyncio.sleep(1 / 25)


if __name__ == "__main__":
    asyncio.run(applications() if sys.argv[1] == "applications" else clients(Path(sys.argv[2]), *sys.argv[3:5]))
