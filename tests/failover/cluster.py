"""A configuration that runs on booted machines, with its servers and a client."""
import itertools
import json
import os
import re
import sys
import threading

from configurations import BALANCER, CERTIFICATE
from machines import HERE, PREFIX6, REPOSITORY, Lab, LabError, now, sh, until

HAPROXY_CFG = "/etc/haproxy/haproxy.cfg"
ARBITER = "192.168.4.1"


class Client:
    """The handle of `traffic.py client`."""

    def __init__(self, lab, targets):
        self.process = lab.spawn("client", sys.executable, "-B", HERE / "traffic.py", "client", *targets)

    def ask(self, order="state"):
        print(order, file=self.process.stdin, flush=True)
        if not (line := self.process.stdout.readline()):
            raise LabError("the client has exited")
        return json.loads(line)

    def is_served(self):
        return now() - self.ask()["served"] < 0.2

    def open(self):
        self.ask("open")
        if not until(20, lambda: not self.ask()["opening"], 0.05):
            raise LabError("the client cannot open its connections")


class Cluster:
    def __init__(self, images, configuration, splice="on"):
        self.configuration = c = configuration
        self.layer = images.layer(c.package, c.routed)
        self.lab = Lab(self.layer, c.nodes, c.interfaces, c.ipv6, c.bpf)
        self.machines, self.client, self.active = self.lab.machines, None, None
        sh(f"""cd {self.lab.directory}; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9 \
            -subj /CN=lab -addext subjectAltName=IP:{ARBITER} -keyout server.key -out server.crt""")
        key = os.urandom(128).hex()
        for m in self.machines:
            m.write(HAPROXY_CFG, c.haproxy_cfg)
            m.write(CERTIFICATE, sh(f"cd {self.lab.directory}; cat server.crt server.key"), 0o600)
            m.write("/etc/corosync/corosync.conf", c.corosync_conf)
            m.write("/etc/corosync/authkey", key, 0o400)
            if splice != "on":
                m.write("/etc/default/buoy", f"BUOY_SPLICE={splice}\n")
            m.write("/root/cluster.crm", c.crm)
            if c.fences:
                m.write("/usr/sbin/fence_lab", (HERE / "fence_lab.sh").read_text(), 0o755)
        self.closed = threading.Event()
        if c.fences:
            threading.Thread(target=self.switch_power, daemon=True).start()

    def switch_power(self):
        """The power switch that fence_lab.sh talks to, by a file. A fenced machine stays off."""
        while not self.closed.wait(0.02):
            for m, target in itertools.permutations(self.machines, 2):
                if m.is_on() and (request := m.root / f"var/tmp/fence-{target.name}").exists():
                    target.cut_power()
                    request.unlink(missing_ok=True)

    def start(self):
        """Boots and configures the nodes, and returns when the cluster is at rest."""
        for m in self.machines:
            m.power_on()
        servers = [f"{prefix}2{i}" for i in (1, 2, 3) for prefix in ["192.168.4.", *[PREFIX6] * self.lab.ipv6]]
        self.spawn_server(sys.executable, "-B", HERE / "traffic.py", "servers", *servers)
        self.lab.spawn("servers", self.layer / "usr/bin/buoy", "lab", "dns", "192.168.4.1:53",
                       *(f"kube-mast0{i}=192.168.4.2{i}" for i in (1, 2, 3)))
        self.wait(lambda: all(map(self.sees_all, self.machines)), "all nodes are online", 120)
        if self.configuration.routed:
            self.add_router()
        self.machines[0].require("crm configure <cluster.crm && crm_resource --wait")
        if self.configuration.arbiter:
            getattr(self, f"add_{self.configuration.arbiter}")(self.machines[0])
            self.wait(lambda: all("both nodes reach it" in m.run("crm status")[1] for m in self.machines),
                      "both nodes reach the witness")

    def add_router(self):
        d, name = self.lab.directory, self.lab.name
        (d / "bird.conf").write_text(
            f"router id {ARBITER}; protocol device {{}} protocol kernel {{ ipv4 {{ export all; }}; }}" + "".join(
                f"protocol bgp {{ local {ARBITER} as 65000; neighbor 192.168.4.1{m.number} as 65001; passive; "
                "hold time 90; error wait time 1, 2; ipv4 { import all; export none; }; }" for m in self.machines))
        sh(f"""ip netns exec {name}-servers sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 \
            net.ipv4.conf.eth0.send_redirects=0; ip -n {name}-client route add default via {ARBITER}""")
        self.lab.spawn("servers", "bird", "-f", "-c", d / "bird.conf", "-s", d / "bird.ctl")
        for m in self.machines:
            m.require(f"buoy init --no-invite --bgp {ARBITER} --as 65001 --peer-as 65000")

    def spawn_server(self, *words):
        if self.lab.spawn("servers", *words).stdout.readline() != "ready\n":
            raise LabError(f"a server does not start: {(self.lab.directory / 'hosts.log').read_text()}")

    def add_witness(self, m):
        d = self.lab.directory
        (d / "witness.key").write_text(m.require("crm cluster witness key"))
        self.lab.spawn("servers", "env", f"BUOY_RUN={d}/run", self.layer / "usr/bin/buoy", "witness",
                       "--state", d / "witness", "--key", d / "witness.key")
        self.wait(lambda: m.run(f"crm cluster witness add {ARBITER}")[0] == 0, "the witness is added")

    def add_lease(self, m):
        self.spawn_server(sys.executable, REPOSITORY / "tests/kubernetes/mock.py", self.lab.directory, ARBITER)
        m.write("/root/secret.json", (self.lab.directory / "secret.json").read_text())
        m.require(f"crm cluster witness lease secret.json {ARBITER} {ARBITER}:6444")

    def wait(self, condition, what, seconds=60):
        if not until(seconds, condition, 0.3):
            raise LabError(f"not within {seconds} s: {what}")

    def sees_all(self, m, status=None):
        return f"Online: [ {' '.join(each.name for each in self.machines)} ]" in (status or m.run("crm_mon -1", 10)[1])

    def start_client(self, protocols=None):
        c = self.configuration
        self.client = Client(self.lab, [f"{p}@{a}" for a in c.addresses for p in protocols or c.protocols])

    def unrest(self):
        """None if one node owns the addresses, clients are served and every node reports that; else what is amiss."""
        owners = self.client.ask()["owners"]
        if len(owners[0]) != 1 or any(each != owners[0] for each in owners):
            return f"the owners of the floating IPs are {owners}"
        self.active = self.machines[owners[0][0] - 1]
        if not self.client.is_served():
            return f"{self.active.name} owns the floating IP, but no client is served"
        for m in self.machines:
            status = m.run("crm_mon -1r", 10)[1]
            if not self.sees_all(m, status):
                return f"{m.name} does not see all nodes online"
            if self.configuration.routed and "Established" not in m.run("birdc show protocols")[1]:
                return f"{m.name} has no BGP session"
            places = set(re.findall(rf"(?:IPaddr2|{BALANCER}\s+\(\S+)\):\s+(.*)", status))
            if places != {f"Started {self.active.name}"}:
                return f"{self.active.name} owns the floating IP, but {m.name} reports {sorted(places)}"
        return None

    def settle(self, seconds=60):
        """None when the cluster is at rest; else what is still amiss after that time."""
        return None if until(seconds, lambda: not self.unrest(), 0.5) else self.unrest()

    def require_rest(self):
        if why := self.settle():
            raise LabError(why)

    def next_to(self, m):
        return self.machines[m.number % len(self.machines)]

    def save_logs(self, directory):
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "hosts.log").write_text((self.lab.directory / "hosts.log").read_text())
        for m in self.machines:
            state = m.run("crm status; buoy drain; ps -eo pid,stat,args; ip -br addr; ss -tno; nft -t list ruleset",
                          20)[1]
            logs = sh(f"cat {m.directory}/console; journalctl -q -m -o short-precise --root={m.root}", check=False)
            (directory / f"{m.name}.log").write_text(state + logs)

    def close(self):
        self.closed.set()
        self.lab.close()
