"""Runs traffic.go on the lab's hosts."""
import functools
import json
from pathlib import Path

from ..network import Host
from ..system import CACHE, WORK, certificate, run

# Clients have addresses of this network. Their host must be the balancer's router.
SOURCES = "10.20.0.0/16"
KEEPING, CLOSING, HTTP2 = 8080, 8081, 8443
# Behind a full link, more would pile up beyond maxconn, which follows the limit on files. HAProxy then fails some too.
MAX_WAITING = 5000


@functools.cache
def program() -> Path:
    run(["env", f"GOCACHE={CACHE / 'go'}", "CGO_ENABLED=0", "go", "build", "-o", WORK / "traffic",
         Path(__file__).with_suffix(".go")], seconds=600)
    return WORK / "traffic"


class Traffic:
    """The servers, or one kind of client."""

    def __init__(self, host: Host, *arguments: str | Path, own_cpu_share: bool = False) -> None:
        self.process = host.spawn(program(), *arguments, own_cpu_share=own_cpu_share)
        self.counts()

    def counts(self) -> dict[str, int]:
        """Requests by their outcome, which is "served" or an error."""
        assert self.process.stdin and self.process.stdout
        print(file=self.process.stdin, flush=True)
        return dict(json.loads(self.process.stdout.readline()))

    def cpu_seconds(self) -> float:
        threads = Path(f"/proc/{self.process.pid}").glob("task/*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9

    def stop(self) -> None:
        """No further request begins."""
        assert self.process.stdin
        self.process.stdin.close()

    def result(self) -> dict[str, int]:
        assert self.process.stdout
        return dict(json.loads(self.process.stdout.readline()))


def servers(host: Host, own_cpu_share: bool = False) -> Traffic:
    (WORK / "server.pem").write_text(certificate("server"))
    return Traffic(host, "serve", WORK / "server.pem", own_cpu_share=own_cpu_share)


def clients(host: Host, kind: str, number: int, url: str, max_waiting: int = MAX_WAITING) -> Traffic:
    """The number is a rate for the kinds new, kept and http2. For posting and downloading it counts clients."""
    host.ip(f"route replace local {SOURCES} dev lo")
    return Traffic(host, kind, str(number), url, str(max_waiting))
