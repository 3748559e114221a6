"""A configuration that runs on booted machines, with its servers and a client."""
import contextlib
import itertools
import os
import re
import struct
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from .. import traffic
from ..container import with_nginx, with_package
from ..faults import Cluster, Lasting, fault
from ..machine import Machine
from ..owners import History
from ..stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, Stack
from ..system import HERE, REPOSITORY, WORK, Failure, each, require, sh, until
from .configurations import BALANCER, CERTIFICATE, Configuration
from .network import GATEWAY, PREFIX6, Network


class Site(Cluster):
    """One in a sandbox."""
    active: Machine

    def __init__(self, configuration: Configuration) -> None:
        self.configuration = c = configuration
        self.network, layer = Network(c.interfaces, c.ipv6), with_package(c.package, c.routed)
        layers = [layer, with_nginx()] if c.service else [layer]
        self.machines = [self.network.machine(number, layers, c.bpf) for number in range(1, c.nodes + 1)]
        super().__init__(Stack(), [*self.machines], self.network.switches, c.movable)
        self.stack.reload, self.program, key = c.reload, layer / "usr/bin/buoy", os.urandom(256)
        pem = sh(f"""cd {WORK}; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lab \
            -addext subjectAltName=IP:{GATEWAY} -keyout server.key -out server.crt; cat server.crt server.key""")
        for node in self.nodes:
            node.write(HAPROXY_CFG, c.haproxy_cfg)
            node.write(CERTIFICATE, pem, 0o600)
            node.write(COROSYNC_CONF, c.corosync_conf)
            node.write(AUTHKEY, key, 0o400)
            if "h3" in c.protocols:
                library = next(Path("/usr/lib").glob("*/libngtcp2.so.16"))
                node.write(str(library), library.read_bytes())
            if c.service:
                node.write("/etc/nginx/nginx.conf", c.nginx_conf)
            if not c.splice:
                node.write("/etc/default/buoy", "BUOY_SPLICE=off\n")
            if c.fences:
                node.write("/usr/sbin/fence_lab", (HERE / "booted/fence_lab.sh").read_text(), 0o755)
        threading.Thread(target=self._switch_power, daemon=True).start()

    def _switch_power(self) -> None:
        """The power switch that fence_lab.sh talks to, by a file. A fenced machine stays off."""
        while self.configuration.fences:
            time.sleep(0.02)
            for node, target in itertools.permutations(self.nodes, 2):
                if node.is_on() and (request := node.file(f"/var/tmp/fence-{target.name}")).exists():
                    target.cut_power()
                    request.unlink(missing_ok=True)

    @contextlib.contextmanager
    def journals(self, always: bool = False) -> Iterator[None]:
        """Saves them after a failure."""
        with contextlib.ExitStack() as saving:
            for machine in self.machines:
                saving.callback(machine.save_journal)
            yield
            if not always:
                saving.pop_all()

    def allow_clock_steps(self) -> None:
        for node in self.nodes:
            sh(f"gcc -O2 -shared -fPIC -o {node.root}/usr/lib/clock.so '{HERE}/booted/clock.c'")
            node.write("/etc/clock-step", bytes(8))
            node.write("/etc/systemd/system/buoy.service.d/clock.conf",
                       "[Service]\nEnvironment=LD_PRELOAD=/usr/lib/clock.so\n")

    def start(self) -> None:
        """Boots and configures the nodes."""
        c, servers = self.configuration, self.network.servers
        each(lambda node: node.power_on(), self.nodes)
        traffic.serve(servers, *(f"{prefix}2{i}" for i in (1, 2, 3) for prefix in ["192.168.4.", *[PREFIX6] * c.ipv6]))
        servers.spawn(self.program, "lab", "dns", f"{GATEWAY}:53", *(f"kube-mast0{i}=192.168.4.2{i}" for i in "123"))
        self.stack.await_members(self.nodes, 120)
        if c.routed:
            self._add_router()
        if c.service:
            self._add_service()
        self.nodes[0].shell("crm configure && crm_resource --wait", text=c.crm)
        if c.arbiter:
            {"witness": self._add_witness, "lease": self._add_lease}[c.arbiter](self.nodes[0])
            require(60, lambda: all("both nodes reach it" in node.attempt("crm status")[1] for node in self.nodes),
                    "both nodes reach the witness")
        self.owners = History([self.network.probe(address) for address in c.addresses])

    def _add_service(self) -> None:
        c = self.configuration
        self.stack.balancer = rf"^\S*{c.service}"
        for node in self.nodes:
            node.sysctl(f"ipv4/ip_nonlocal_bind={int(c.addresses[0] in c.nginx_conf)}")
            node.shell(f"systemctl enable --now {c.service} && "
                       f"buoy init --no-invite --address {c.addresses[0]} --service {c.service}")

    def _add_router(self) -> None:
        self.network.start_router(len(self.nodes))
        for node in self.nodes:
            node.shell(f"buoy init --no-invite --bgp {GATEWAY} --as 65001 --peer-as 65000")
        # Else the floating IP would follow the first session, at a moment that the test does not know.
        require(60, lambda: all(map(self._has_session, self.nodes)), "every node has a BGP session")

    def _has_session(self, node: Machine) -> bool:
        return "Established" in node.attempt("birdc show protocols")[1]

    def _add_witness(self, node: Machine) -> None:
        (key := WORK / "witness.key").write_text(node.shell("crm cluster witness key"))
        self.network.servers.spawn(self.program, "witness", "--state", WORK / "witness", "--key", key)
        require(60, lambda: node.attempt(f"crm cluster witness add {GATEWAY}")[0] == 0, "the witness is added")

    def _add_lease(self, node: Machine) -> None:
        mock = self.network.servers.spawn(sys.executable, REPOSITORY / "tests/cluster/kubernetes/mock.py",
                                          WORK, GATEWAY)
        if not mock.stdout or mock.stdout.readline() != "ready\n":
            raise Failure("the mock API servers do not start")
        node.write("/root/secret.json", (WORK / "secret.json").read_text())
        node.shell(f"crm cluster witness lease secret.json {GATEWAY} {GATEWAY}:6444")

    def sees_all(self, node: Machine) -> bool:
        return len(self.stack.online(node)) == len(self.nodes)

    def start_client(self, protocols: Sequence[str] = ()) -> None:
        """Returns when the cluster is at rest."""
        c = self.configuration
        targets = [f"{protocol}@{address}" for address in c.addresses for protocol in protocols or c.protocols]
        self.client = traffic.Client(self.network.client, targets)
        self.require_rest()

    def is_served(self) -> bool:
        return self.client.unserved() < 0.2

    def unrest(self) -> str:
        """Empty if one node owns the addresses, clients are served and every node reports that."""
        owners = self.owners.current()
        if len(owners[0]) != 1 or any(other != owners[0] for other in owners):
            return f"the owners of the floating IPs are {owners}"
        self.active = self.nodes[owners[0][0] - 1]
        if not self.is_served():
            return f"{self.active.name} owns the floating IP, but no client is served"
        for node in self.nodes:
            status = node.attempt("crm_mon -1r", 10)[1]
            if f"Online: [ {' '.join(other.name for other in self.nodes)} ]" not in status:
                return f"{node.name} does not see all nodes online"
            if self.configuration.routed and not self._has_session(node):
                return f"{node.name} has no BGP session"
            places = set(re.findall(rf"(?:IPaddr2|{BALANCER}\s+\(\S+)\):\s+(.*)", status))
            if places != {f"Started {self.active.name}"}:
                return f"{self.active.name} owns the floating IP, but {node.name} reports {sorted(places)}"
        return ""

    def settle(self, seconds: float) -> str:
        """What is still amiss after that time."""
        return "" if until(seconds, lambda: not self.unrest(), 0.5) else self.unrest()

    def require_rest(self) -> None:
        if why := self.settle(60):
            raise Failure(why)


@fault
def reinstall(site: Site, node: Machine) -> None:
    site.do(node, "dpkg -i buoy*.deb")


@fault
def extra_ip(site: Site, node: Machine) -> Lasting:
    """One more floating IP comes and goes. No client uses it."""
    site.do(node, "printf 'primitive extra IPaddr2 params ip=192.168.4.27 cidr_netmask=27 op monitor interval=20\\n"
                  f"colocation with-extra inf: extra {BALANCER}\\n' | crm configure")
    yield
    site.anywhere("crm configure show >shown && "
                  "{ ! grep -q extra shown || { crm -w resource stop extra && crm configure delete extra; }; }", node)


_clock_steps = itertools.cycle((-3600, 86400, -86400, 3600))


@fault
def clock_step(_: Site, node: Machine) -> Lasting:
    """Needs `allow_clock_steps`."""
    with node.file("/etc/clock-step").open("r+b") as file:
        os.pwrite(file.fileno(), struct.pack("q", next(_clock_steps)), 0)
        yield
        os.pwrite(file.fileno(), bytes(8), 0)
