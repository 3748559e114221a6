"""A cluster whose nodes are all active, in either form of docs/scale-out.md."""
import contextlib
import json
import re
from collections.abc import Iterator, Sequence

from ..container import Container
from ..known import Broken
from ..manual.pages import await_status, blocks, follow
from ..manual.site import INSTALL, SERVERS, invite, on
from ..stack import HAPROXY_CFG
from ..system import certificate, require
from .pair import Pair, Way

ROUTED, FORMS, LIMIT = "10.9.9.9", ("segment", "bgp"), 20
# A new node cannot start this before it has the certificate. Keepalives end a protected connection
# whose node does not get its server's packets.
SERVICES = f"""listen api
  bind :6443
  option srvtcpka
  srvtcpka-idle 1s
  srvtcpka-intvl 1s
  srvtcpka-cnt 5
  server a {SERVERS[0]}:6443 check inter 1s
listen web
  mode http
  bind :8080
  bind :8444 ssl crt /etc/haproxy/site.pem
  server a {SERVERS[1]}:8080 check inter 1s maxconn 500
frontend limited
  mode http
  bind :8090
  stick-table type ip size 100 expire 10m store http_req_rate(10m)
  http-request track-sc0 src
  http-request deny if {{ sc_http_req_rate(0) gt {LIMIT} }}
  http-request return status 200
"""


class ActiveCluster(Pair):
    def __init__(self, way: Way) -> None:
        super().__init__(way)
        self.is_routed = way.form == "bgp"
        if self.is_routed:
            self.addresses = [ROUTED]
            self.start_router(3, ecmp=True)

    def _add(self, numbers: Sequence[int], booted: bool) -> list[Container]:
        added = super()._add(numbers, booted)
        if self.is_routed:
            on(added, "apt install bird2")
        return added

    @classmethod
    @contextlib.contextmanager
    def running(cls, form: str, keeps_logs: bool) -> Iterator["ActiveCluster"]:
        """Two booted machines and their servers. What has broken a promise fails the scenario at its end."""
        cluster, is_sound = cls(way_of(form)), False
        cluster.add(2)
        cluster.serve()
        try:
            yield cluster
            if cluster.findings:
                raise Broken(cluster.findings)
            is_sound = True
        finally:
            for node in cluster.nodes if keeps_logs or not is_sound else ():
                node.save_journal()

    def of_form(self, commands: Sequence[list[str]]) -> str:
        """The page gives the command for one segment, and then that for a router."""
        (segment,), (routed,) = commands
        return routed if self.is_routed else segment

    def found(self, init: str) -> None:
        """The first two nodes, with a service."""
        first, second = self.nodes
        on(self.nodes, INSTALL)
        invite(first, init, second)
        await_status(first, seconds=60)
        first.write("/etc/haproxy/site.pem", certificate("site"))
        first.write(HAPROXY_CFG, first.file(HAPROXY_CFG).read_text() + SERVICES)
        on(first, "buoy apply")

    def add_third(self) -> Container:
        install, (invitation,), _ = blocks("Add a node")
        first, (third,) = self.nodes[0], self.add(1)
        follow(third, install)
        invite(first, invitation, third)
        await_status(first, "lb1, lb2, lb3 online")
        return third

    def owners(self) -> list[Container]:
        """The nodes that get new clients."""
        if self.is_routed:
            route = self.servers.run("ip", "route", "show", ROUTED)
            return [node for node in self.nodes if f"via 192.168.4.1{node.number} " in route]
        return [node for node in self.nodes if self.listed(node)]

    def listed(self, node: Container) -> list[str]:
        present = node.run("ip", "address") if node.is_on() else ""
        return [address for address in self.addresses if f" {address}/" in present]

    def await_owners(self, *nodes: Container, seconds: float = 60) -> None:
        """The network and each one's status agree on them."""
        def serving(node: Container) -> set[str]:
            return {n["name"] for n in json.loads(node.attempt("buoy status --json")[1])["active_nodes"] if n["serves"]}

        names = {node.name for node in nodes}
        require(seconds, lambda: set(self.owners()) == set(nodes) and all(serving(node) == names for node in nodes),
                f"exactly {sorted(names)} serve", 0.3)

    def roles(self) -> tuple[Container, Container]:
        return self.nodes[0], self.nodes[1]

    def serves(self, node: Container) -> bool:
        return True

    def check_owners(self, step: str) -> None:
        self.await_owners(*self.nodes)
        listed = sorted(address for node in self.nodes for address in self.listed(node))
        if not self.is_routed and listed != sorted(self.addresses):
            self.findings[f"{step}: listed"] = f"the nodes list {listed}"


def new_cluster(pair: Pair) -> None:
    assert isinstance(pair, ActiveCluster)
    pair.found(init := pair.of_form(blocks("A new cluster")))
    if not pair.is_routed:
        pair.addresses = re.findall(r"192\S+", init)


def way_of(form: str) -> Way:
    return Way(new_cluster, protocols=("tcp", "http"), protects=True, form=form)
