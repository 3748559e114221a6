"""A pair with one page, on machines that boot at once, for the everyday commands."""
from .machine import Machine
from .network import Host, Switch
from .stack import HAPROXY_CFG, RUNTIME_API, Stack, corosync_conf
from .system import require

ADDRESS, CLIENT, BACKUP = "10.7.0.20", "10.7.0.1", "/root/backup.tar.gz"
PAGE = f"""global
  stats socket {RUNTIME_API} level admin
defaults
  mode http
  timeout connect 2s
  timeout client 9s
  timeout server 9s
frontend page
  bind :80
  http-request return status 200 content-type text/plain string former
"""
RESOURCES = f"""property stonith-enabled=no serve-alone=true
primitive address IPaddr2 params ip={ADDRESS} op monitor interval=20s
primitive haproxy ocf:heartbeat:haproxy op monitor interval=20s
colocation together inf: address haproxy
order in-turn Mandatory: address haproxy
"""


class Site:
    """lb1 serves when it is made."""

    def __init__(self, stack: Stack | None = None, more: str = "", count: int = 2) -> None:
        self.switch, self.client, stack = Switch(), Host("client"), stack or Stack()
        self.switch.plug(self.client, "eth0", f"{CLIENT}/24")
        self.nodes = [self._machine(number, stack) for number in range(1, count + 1)]
        for node in self.nodes:
            node.write(HAPROXY_CFG, PAGE + more)
            stack.start(node, corosync_conf({each.name: f"10.7.0.1{each.number}" for each in self.nodes}))
        stack.await_members(self.nodes)
        self.nodes[0].shell("crm configure", text=RESOURCES)
        self.await_ok()
        self.nodes[0].shell("buoy move lb1")

    def _machine(self, number: int, stack: Stack) -> Machine:
        node = Machine(f"lb{number}", number, self._wire, stack.layers())
        node.power_on()
        node.shell("groupadd -fr haclient")
        return node

    def _wire(self, node: Machine) -> None:
        self.switch.plug(node, "eth0", f"10.7.0.1{node.number}/24")
        node.ip(f"route add default via {CLIENT}")

    def replace(self, *dead: Machine, backup_of: Machine) -> list[Machine]:
        """New machines with this checkout's program and a node's backup."""
        for node in dead:
            node.cut_power()
        for node in dead:
            new = self.nodes[node.number - 1] = self._machine(node.number, Stack())
            new.write(BACKUP, backup_of.file(BACKUP).read_bytes())
        return [self.nodes[node.number - 1] for node in dead]

    def start(self, node: Machine) -> None:
        Stack().enable(node)
        self.await_ok()

    def await_ok(self) -> None:
        for node in self.nodes:
            node.shell("buoy status --wait", 90)

    def await_page(self, text: str) -> None:
        require(60, lambda: self.client.run("curl", "-sm2", "--noproxy", "*", ADDRESS, check=False) == text,
                f"the page is '{text}'", 0.3)
