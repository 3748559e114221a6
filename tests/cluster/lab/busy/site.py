"""The pair of the tutorial for a web site, with its clients and its server on other hosts."""
import re

from ..machine import Machine
from ..manual.pages import site_file
from ..network import Host, Switch
from ..stack import HAPROXY_CFG, Stack
from ..system import certificate, require
from . import traffic

ROUTER, FLOATING, SERVER = "192.168.4.1", "192.168.4.20", "192.168.4.21"
URL = f"https://{FLOATING}:443"
MORE_RULES = """  use_backend closing if { path /closing }
  use_backend http2 if { path /http2 }
"""
MORE_BACKENDS = f"""backend closing
  server closing {SERVER}:{traffic.CLOSING} check
backend http2
  server http2 {SERVER}:{traffic.HTTP2} ssl verify none alpn h2 check
"""


def tutorial_file() -> str:
    """With only its first server, so that one destination gets all connections."""
    lines = re.sub(r"  server web2 .*\n", "", site_file())
    return lines.replace("  default_backend web\n", MORE_RULES + "  default_backend web\n") + MORE_BACKENDS


class Site:
    """lb1 serves when it is made."""

    def __init__(self, stack: Stack | None = None, config: str = "") -> None:
        stack = stack or Stack()
        self.switch, self.client, self.server = Switch(), Host("client"), Host("server")
        self.switch.plug(self.client, "eth0", f"{ROUTER}/24")
        self.switch.plug(self.server, "eth0", f"{SERVER}/24")
        # In one share with the clients, the server would starve, and its handshakes would outlast `timeout connect`.
        self.servers = traffic.servers(self.server, own_cpu_share=True)
        self.nodes = [Machine(f"lb{number}", number, self._wire, stack.layers()) for number in (1, 2)]
        for node in self.nodes:
            node.power_on()
            node.shell("groupadd -fr haclient; id haproxy || useradd -r haproxy")
        self._join(stack)
        self.nodes[0].write("/etc/haproxy/site.pem", certificate("www.example.com"), 0o600)
        self.nodes[0].write(HAPROXY_CFG, config or tutorial_file())
        self.nodes[0].shell("buoy apply --force && buoy probe add https://www.example.com/ --insecure")
        self.nodes[0].shell("buoy status --wait", 99)

    def _wire(self, node: Machine) -> None:
        self.switch.plug(node, "eth0", f"192.168.4.1{node.number}/24")
        node.ip(f"route add default via {ROUTER}")

    def _join(self, stack: Stack) -> None:
        first, second = self.nodes
        # Without systemd the first run only writes the files.
        init = f"buoy init --address {FLOATING} --no-invite"
        first.attempt(init)
        stack.enable(first)
        first.shell(f"until crm_mon -1; do sleep 0.3; done; {init}")
        first.attempt("buoy invite >invitation 2>&1 &")
        join = require(30, lambda: re.findall(r"buoy join .*", first.attempt("cat invitation")[1]), "lb1 invites")[0]
        second.shell(join)
        stack.enable(second)
        stack.await_members(self.nodes)

    def moves(self) -> int:
        """How often a node has begun to serve the floating IP."""
        return sum(node.own_logs().count("[event=active ") for node in self.nodes)

    def limit_links(self, mbit: int, queue_ms: int = 120) -> None:
        """Each node sends through a plain queue, as behind a hypervisor's rate limit."""
        for node in self.nodes:
            node.ip("link set eth0 gso_max_segs 1")
            node.tc(f"qdisc add dev eth0 root handle 1: tbf rate {mbit}mbit burst 32k latency 1s",
                    f"qdisc add dev eth0 parent 1:1 bfifo limit {mbit * 125 * queue_ms}")


def ports_in_time_wait(node: Host) -> int:
    return len(node.run("ss", "-Htn", "state", "time-wait", "dst", SERVER).splitlines())
