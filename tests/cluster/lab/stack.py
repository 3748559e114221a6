"""What runs on the nodes: Buoy, one of its releases, or HAProxy with keepalived or Pacemaker."""
import csv
import fcntl
import functools
import re
import socket
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

from .machine import Machine
from .system import CACHE, LOGS, ORIGINALS, PROGRAM, REPOSITORY, WORK, Failure, require, sh

HAPROXY_CFG, COROSYNC_CONF = "/etc/haproxy/haproxy.cfg", "/etc/corosync/corosync.conf"
AUTHKEY, RUNTIME_API = "/etc/corosync/authkey", "/run/haproxy/admin.sock"
NO_REAL_TIME = "system {\nsched_rr: no\nmove_to_root_cgroup: no\n}\n"
# The releases that run beside this program, and the last one that it refuses.
RELEASES, TOO_OLD = ("73a14406",), "6399b30e"


def release(revision: str) -> Path:
    """The program of a release, in a checkout of its own. It is built once, so call this outside a sandbox first."""
    checkout = CACHE / "releases" / revision
    checkout.mkdir(parents=True, exist_ok=True)
    with open(checkout / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (checkout / "out/buoy").exists():
            # Today's launcher builds it, so that one SDK is enough.
            sh(f"""cd '{REPOSITORY}'; git archive {revision} | tar -xC {checkout}
                   cp buoy global.json {checkout}
                   cp tests/cluster/lab/released.targets {checkout}/Directory.Build.targets
                   {checkout}/buoy build""", seconds=1800)
    return checkout / "out/buoy"


@functools.cache
def installed(program: Path) -> Path:
    """A layer for machines, with what `buoy install` puts there."""
    layer = Path(tempfile.mkdtemp(dir=WORK))
    sh(f"'{program}' install --prefix /usr --destdir {layer}")
    return layer


def corosync_conf(members: Mapping[str, str], totem: str = "", quorum: str = "", encrypted: bool = True,
                  two_node: bool = True) -> str:
    """
    `members` are addresses by node name, with spaces between those of several links. `totem` and `quorum` are more
    lines for these sections.
    """
    def links(addresses: str) -> str:
        return "".join(f"ring{link}_addr: {address}\n" for link, address in enumerate(addresses.split()))

    cipher, digest = ("aes256", "sha256") if encrypted else ("none", "none")
    nodes = "".join(f"node {{\n{links(addresses)}name: {name}\nnodeid: {number}\n}}\n"
                    for number, (name, addresses) in enumerate(members.items(), 1))
    return (f"totem {{\nversion: 2\ncluster_name: lab\ncrypto_cipher: {cipher}\ncrypto_hash: {digest}\n{totem}\n}}\n"
            f"nodelist {{\n{nodes}}}\nlogging {{\nto_stderr: yes\ntimestamp: on\n}}\n"
            f"quorum {{\nprovider: corosync_votequorum\n"
            f"two_node: {int(two_node and len(members) == 2)}\n{quorum}\n}}\n")


def keepalived_conf(priority: int, addresses: Sequence[str], more: str = "", router: int = 7) -> str:
    """The usual file beside HAProxy. A VRRP packet has room for 20 addresses."""
    first, *others = addresses
    return "\n".join([
        'vrrp_script balancer {\nscript "/usr/bin/killall -0 haproxy"\nuser root\n}\nvrrp_instance address {',
        f"state BACKUP\nnopreempt\ninterface eth0\nvirtual_router_id {router}\npriority {priority}\n{more}",
        "track_script {\nbalancer\n}\nvirtual_ipaddress {", first, "}",
        *(["virtual_ipaddress_excluded {", *others, "}"] if others else []), "}\n"])


def runtime(node: Machine, command: str, seconds: float = 30) -> str:
    """The response of the balancer's runtime API. Raises OSError where no balancer listens."""
    with socket.socket(socket.AF_UNIX) as api:
        api.settimeout(seconds)
        api.connect(f"/proc/{node.init()}/root{RUNTIME_API}")
        api.sendall(command.encode() + b"\n")
        return api.makefile().read()


def statistics(node: Machine) -> dict[tuple[str, str], dict[str, str]]:
    return {(row["# pxname"], row["svname"]): row for row in csv.DictReader(runtime(node, "show stat").splitlines())}


class Stack:
    """Buoy. The rivals override what an operator does differently with them."""
    unit, daemon, balancer = "buoy", r"^\S*buoy cluster", r"^\S*(buoy|haproxy) .*haproxy\.cfg"
    has_cib, reload = True, "buoy reload"

    def __init__(self, program: Path = PROGRAM) -> None:
        self.program = program

    def layers(self) -> list[Path]:
        return [installed(self.program)]

    def start(self, node: Machine, conf: str) -> None:
        """With this corosync.conf, now and at each boot."""
        node.write(COROSYNC_CONF, conf)
        node.write(AUTHKEY, bytes(range(256)), 0o400)
        self.enable(node)

    def enable(self, node: Machine) -> None:
        if not (log := LOGS / f"{node.name}-corosync.log").is_symlink():
            log.symlink_to(node.file("/var/log/corosync/corosync.log"))
        node.enable("buoy", "set -a; [ ! -e /etc/default/buoy ] || . /etc/default/buoy; exec buoy cluster")

    def online(self, node: Machine) -> list[str]:
        """The nodes that this one reports as online."""
        return " ".join(re.findall(r"Online: \[ (.*) \]", node.attempt("crm_mon -1", 10)[1])).split()

    def await_members(self, nodes: Sequence[Machine], seconds: float = 90) -> None:
        require(seconds, lambda: all(len(self.online(node)) == len(nodes) for node in nodes), "all nodes are online")


class Rival(Stack):
    """HAProxy 3.2 runs on every node."""
    balancer, reload = r"haproxy -W", "kill -USR2 $(cat /run/units/haproxy.pid)"

    def layers(self) -> list[Path]:
        return []

    def start_haproxy(self, node: Machine) -> None:
        if not (ORIGINALS / "usr/sbin/haproxy").exists():
            raise Failure("HAProxy 3.2 is missing: tests/originals.sh installs it")
        # It needs its own libraries, and its own name for `killall`.
        node.enable("haproxy", f"""exec unshare --mount sh -c 'mount --bind {ORIGINALS}/etc/ld.so.cache /etc/ld.so.cache
            mount --bind {ORIGINALS}/usr /usr; exec haproxy -W -db -f {HAPROXY_CFG}'""")


class Keepalived(Rival):
    unit, daemon, has_cib = "keepalived", r"^keepalived ", False

    def start(self, node: Machine, conf: str) -> None:
        """With this keepalived.conf."""
        node.write("/etc/keepalived/keepalived.conf", conf)
        node.enable("keepalived", "rm -f /run/keepalived.pid /run/vrrp.pid; exec keepalived -nlP")


class Pacemaker(Rival):
    unit, daemon = "pacemaker", r"^pacemakerd"

    def start(self, node: Machine, conf: str) -> None:
        super().start(node, conf + NO_REAL_TIME)

    def enable(self, node: Machine) -> None:
        node.enable("corosync", "exec corosync -f")
        node.enable("pacemaker", "until corosync-cmapctl totem >/dev/null; do sleep 0.5; done; exec pacemakerd")
