"""Random runtime commands and faults on a cluster, and the same commands on one HAProxy that never dies."""
import collections
import itertools
import random
import re
import ssl
import time

import pytest

from lab.pair import HEAD, HERE, SERVER_PORTS, AllActive, Node, Pair, get, until
from lab.system import REPOSITORY, certificate, seeds

MAP, ACL, PEM = "/mnt/etc/keys.map", "/mnt/etc/deny.list", "/mnt/etc/site.pem"
BULK, STATE = "/mnt/etc/bulk.list", "/mnt/state/servers"
CONFIGURATION = HEAD + f"""global
  server-state-file {STATE}
frontend f
  bind :8443 ssl crt {PEM}
  http-request deny if {{ req.hdr(x-key) -f {ACL} }} || {{ path -f {BULK} }}
  http-request set-header x-value %[req.hdr(x-key),map({MAP},none)]
  default_backend b
backend b
  balance first
  load-server-state-from-file global
  server s1 {HERE}:7001 maxconn 100
  server s2 {HERE}:7002 maxconn 100
  server s3 {HERE}:7003 maxconn 100 disabled
"""
KEYS = ["a", "b", "c", "d"]
STEPS = 25
FAULTS = {"reload": 1, "move": 3, "crash": 2, "crash-passive": 1, "kill-balancer": 3, "kill-daemon": 1,
          "reload-with-state": 3, "bulk": 3}
FAULT_SHARE = 0.18
AGE_COLUMN = 9
# More lines than a list has entries in the journal.
BULK_BATCHES, BULK_LINES = 60, 200
CLUSTERS = {"pair": (Pair, 2), "three": (Pair, 3), "all-active": (AllActive, 3)}


class Comparison:
    def __init__(self, start, kind, count):
        self.certificates = [certificate(f"c{i}") for i in range(3)]
        files = {"haproxy.cfg": CONFIGURATION, "keys.map": "a 1\nb 2\n", "deny.list": "d\n",
                 "site.pem": certificate("first"), "bulk.list": ""}
        self.pair, self.process = start(files, kind, count=count), None
        self.single = Node(self.pair.switch, count + 1, files)
        self.unique = itertools.count()
        self.counts = collections.Counter()
        self.taken_out = {}

    def reload(self, with_state=False):
        """The other nodes keep the state files of their own last reloads."""
        active = self.pair.active
        active.write(STATE, active.ask("show servers state") + "\n" if with_state else "1\n")
        # In a cluster the port of a line beats the state file, and a server stays out without one (differences.md).
        state = self.single.ask("show servers state") + "\n" if self.process else "1\n"
        saved = re.sub(r"(?m)^((?:\S+ ){3}s([123]) (?:\S+ ){14})\d+", r"\g<1>700\2", state) if with_state else "1\n"
        self.single.write(STATE, saved)
        if self.process:
            self.single.shell("kill -KILL $(cat /run/pid)")
            self.process.wait()
        self.process = self.single.background("sh", "-c", 'echo $$ >/run/pid; exec "$0" -db -f /mnt/etc/haproxy.cfg',
                                              str(REPOSITORY / "tests/tools/newest.sh"))
        until("HAProxy serves", lambda: get(8443, host=self.single.address, tls=True) and self.single.ask("show info"))
        # HAProxy forgets that a "disabled" server was enabled and then went down. Buoy must not (differences.md).
        if with_state and re.search(r" s3 \S+ 0 (4|12) ", saved):
            self.single.ask("set server b/s3 health down")
        for name, taken_out in self.taken_out.items():
            self.single.ask(f"set server {name} state {taken_out}")
        before = {node: node.balancer() for node in self.pair.balancers()}
        self.pair.active.buoy("reload")
        # A new PID alone proves nothing: a node that has just returned may be replacing its balancer anyway.
        for node, pid in before.items():
            until(lambda: f"{node.name} follows the reload: {self.state(node)}, HAProxy: {self.state(self.single)}",
                  lambda: node.balancer() != pid and self.state(node) == self.state(self.single))
        self.pair.settle()

    def note_state(self, command):
        """s3 has "disabled", and the later servers have no line, so only two can stay out."""
        match command.split():
            case ["set", "server", "b/s1" | "b/s2" as name, "state", "ready"] | ["enable", "server", name]:
                self.taken_out.pop(name, None)
            case ["set", "server", "b/s1" | "b/s2" as name, "state", state]:
                self.taken_out[name] = state
            case ["disable", "server", "b/s1" | "b/s2" as name]:
                self.taken_out[name] = "maint"

    def bulk(self, node):
        n = next(self.unique)
        for target, batch in itertools.product((self.single, node), range(BULK_BATCHES)):
            assert not target.ask(";".join(f"add acl {BULK} /{n}.{batch}.{i}" for i in range(BULK_LINES)))

    def commands(self, r):
        """Commands that a tool might send to both nodes, or a function that needs the responses of one."""
        server, key, n = f"b/s{r.randint(1, 5)}", r.choice(KEYS), next(self.unique)
        port, pem, nth = r.choice(SERVER_PORTS), r.choice(self.certificates), r.randrange(9)

        def replace(ask):
            version = ask(f"prepare map {MAP}").split()[-1]
            ask(f"add map @{version} {MAP} <<\n{key} p{n}\nc q{n}\n")
            ask(f"commit map @{version} {MAP}")

        def by_number(ask):
            if lines := ask(f"show map {MAP}").splitlines():
                number = lines[nth % len(lines)].split()[0]
                ask(f"del map {MAP} #{number}" if n % 2 else f"set map {MAP} #{number} e{n}")

        return r.choice([
            [f"set server {server} state {r.choice(['ready', 'drain', 'maint'])}"],
            [f"{r.choice(['enable', 'disable'])} server {server}"],
            [f"set server {server} weight {r.choice(['0', '7', '50%', '200%', '256'])}"],
            [f"set server {server} addr {HERE} port {port}"],
            [f"set server {server} health {r.choice(['up', 'down'])}"],
            [f"add server {server} {HERE}:{port} maxconn 100 weight 3", f"set server {server} state ready"],
            [f"set server {server} state maint", f"del server {server}"],
            [f"add map {MAP} {key} v{n}"], [f"set map {MAP} {key} w{n}"], [f"del map {MAP} {key}"],
            [f"clear map {MAP}", f"add map {MAP} <<\n{key} x{n}\nb y{n}\n"],
            # A line that two active nodes get counts once (pair.md), and HAProxy would have it twice.
            [f"del acl {ACL} {key}"] * isinstance(self.pair, AllActive) + [f"add acl {ACL} {key}"],
            [f"del acl {ACL} {key}"], [f"clear acl {ACL}"],
            [f"set ssl cert {PEM} <<\n{pem}", f"commit ssl cert {PEM}"],
            replace, by_number])

    @staticmethod
    def state(node):
        servers = [line.split() for line in node.ask("show servers state").splitlines()[2:]]
        return {
            # HAProxy lists added servers in another order.
            "servers": sorted(" ".join(s[:AGE_COLUMN] + s[AGE_COLUMN + 1:]) for s in servers),
            "map": re.sub(r"(?m)^0x\w+ ", "", node.ask(f"show map {MAP}")),
            "acl": re.sub(r"(?m)^0x\w+ ", "", node.ask(f"show acl {ACL}")),
            "bulk": (len(lines := node.ask(f"show acl {BULK}").split()[1::2]), hash(tuple(lines))),
            # Buoy prints this as HAProxy 2.6 does, without the lines that name the certificate's parts.
            "certificate": re.sub(r"(?m)^\w+ filename: .*\n", "", node.ask(f"show ssl cert {PEM}")),
        }

    @staticmethod
    def served(host, key):
        status, body, shown = get(8443, host=host, tls=True, headers={"x-key": key})
        return status, body if status == 200 else "", ssl.DER_cert_to_PEM_cert(shown)

    def compare(self, r, nodes):
        expected, key = self.state(self.single), r.choice(KEYS)
        for node in nodes:
            def differences():
                return {k: (v, expected[k]) for k, v in self.state(node).items() if v != expected[k]}
            self.counts["comparisons"] += 1
            if differences():
                # A response waits 100 ms for the other node at most.
                assert node is not self.last_asked, f"{node.name}, HAProxy: {differences()}"
                self.counts["equal only after a wait"] += 1
                until(lambda: f"{node.name}, HAProxy: {differences()}", lambda: not differences(), 5)
        ours, theirs = self.served(self.pair.address, key), self.served(self.single.address, key)
        assert ours == theirs, f"a client gets {ours}, and from HAProxy {theirs}"

    def fault(self, r, name):
        pair = self.pair
        self.last_asked = None
        if name.startswith("crash"):
            lost = pair.crash(pair.passive if name == "crash-passive" else None)
            self.last_asked = pair.active
            self.compare(r, [pair.active])
            for _ in range(2):
                self.operate(r, [pair.active])
            pair.revive(lost)
        else:
            {"reload-with-state": lambda: self.reload(True), "bulk": lambda: self.bulk(r.choice(pair.balancers())),
             "reload": self.reload, "move": pair.move, "kill-balancer": pair.kill_balancer,
             "kill-daemon": lambda: pair.kill_daemon(r.choice(pair.nodes))}[name]()
        self.last_asked = None if name == "bulk" else pair.active
        self.compare(r, pair.balancers())

    def operate(self, r, online):
        commands, active = self.commands(r), self.pair.active
        targets = r.choice([[active], [active], [r.choice(online)], r.sample(online, len(online))])
        self.story.append(f"{[t.name for t in targets]} {commands.__name__ if callable(commands) else commands}"[:150])
        if callable(commands):
            targets = targets[:1]
            commands(self.single.ask)
            commands(targets[0].ask)
        else:
            # The same line, added on one node and then on the other, counts once.
            targets = [active] if len(targets) == 1 and commands[0].startswith("add acl") else targets
            for node in [self.single, *targets]:
                for command in commands:
                    if not node.ask(command) and node is self.single:
                        self.note_state(command)
        self.counts["operations"] += 1
        self.last_asked = targets[-1]
        self.compare(r, online)

    def run(self, seed):
        r, self.story = random.Random(seed), []
        try:
            self.reload()
            for _ in range(STEPS):
                if r.random() < FAULT_SHARE:
                    name = r.choices(list(FAULTS), list(FAULTS.values()))[0]
                    self.story.append(name)
                    self.counts[name] += 1
                    self.fault(r, name)
                else:
                    self.operate(r, self.pair.balancers())
            assert not self.pair.active.call("membership")["Sharing"]["Problems"]
        except AssertionError as e:
            raise AssertionError(f"seed {seed}:\n  " + "\n  ".join(self.story) + f"\n{e}") from e


@pytest.mark.limit(3 * 3600)
@pytest.mark.parametrize("cluster", CLUSTERS)
def test_seeded(start, cluster):
    comparison, began = Comparison(start, *CLUSTERS[cluster]), time.monotonic()
    for seed in seeds(200, 1):
        comparison.run(seed)
        print(f"seed {seed} is equal after {time.monotonic() - began:.0f} s", flush=True)
    print(f"{len(seeds(200))} seeds:", ", ".join(f"{n} {what}" for what, n in sorted(comparison.counts.items())))
    # A repair would hide a fault of replication from this comparison.
    assert not [line for n in comparison.pair.nodes for line in n.log.read_text().splitlines() if "differs in" in line]
