"""Defects that stand unnoticed until something else fails, and trouble that no failover can cure."""
import re
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from ..faults import Lasting, fault
from ..machine import Machine
from ..network import Host
from ..stack import HAPROXY_CFG, Rival
from ..traffic import SLOW
from .site import FRONT, MINOR_SERVER_PORT, OTHER_SERVERS, SERVER_PORTS, STATISTICS_PORT, Site

NEW_CONNECTION = f"tcp flags == syn tcp dport {set(SERVER_PORTS.values())}"


def repeating(action: Callable[[], object], pause: float) -> Lasting:
    """Does something again and again for as long as the fault lasts."""
    def repeat() -> None:
        while not over.wait(pause):
            action()

    over = threading.Event()
    with ThreadPoolExecutor() as pool:
        done = pool.submit(repeat)
        try:
            yield
        finally:
            over.set()
    done.result()


def _filtering(host: Host, table: str, hook: str, rule: str) -> Lasting:
    """Before NAT, so that it does not concern the other servers of `_with_other_servers`."""
    host.rules(hook, rule, priority=-150, table=f"inet {table}")
    yield
    host.run("nft", f"delete table inet {table}", check=False)


def _with_other_servers(node: Machine) -> None:
    ports = "|".join(map(str, SERVER_PORTS.values()))
    text = node.file(HAPROXY_CFG).read_text()
    node.write(HAPROXY_CFG, re.sub(rf"\b({ports})\b", lambda port: str(int(port[0]) + OTHER_SERVERS), text))


@fault
def old_file(site: Site, node: Machine) -> None:
    """The node has missed a deployment, and has a file with the former servers. Buoy's reload would commit it."""
    _with_other_servers(node)
    if site.stack.reload != "buoy reload":
        site.do(node, site.stack.reload)


@fault
def staged_file(site: Site, _: Machine) -> None:
    """All nodes have a file with the next servers, and nobody has reloaded."""
    for node in site.nodes:
        _with_other_servers(node)


@fault
def minor_port_closed(_: Site, node: Machine) -> Lasting:
    return _filtering(node, "minor_port", "input", f"tcp dport {STATISTICS_PORT} drop")


@fault
def minor_servers_lost(_: Site, node: Machine) -> Lasting:
    return _filtering(node, "minor_servers", "output", f"tcp dport {MINOR_SERVER_PORT} reject with tcp reset")


@fault
def forgotten_move(site: Site, node: Machine) -> None:
    """The constraint of the move that once brought the service to the active node."""
    for active in site.owners() if site.stack.has_cib else ():
        site.do(node, f"crm configure location cli-prefer-{site.movable} {site.movable} inf: {active.name}")


@fault
def restarted_daemon(site: Site, node: Machine) -> None:
    """In maintenance mode, as for an upgrade, so the new daemon adopts what runs. keepalived adopts nothing."""
    if site.stack.has_cib:
        site.anywhere("crm configure property maintenance-mode=true", node)
        site.inflict("restart", node, 0)
        site.do(node, "until crm_resource --wait; do sleep 0.2; done", 10)
        site.undo("crm configure property maintenance-mode=false")


@fault
def no_inotify(site: Site, node: Machine) -> Lasting:
    """Other programs have used up the instances. A standby's daemons are restarted, and the active node reloads."""
    node.write("/run/no-inotify", "")
    if node in site.owners() or isinstance(site.stack, Rival):
        site.do(node, site.stack.reload)
    if node not in site.owners():
        site.inflict("restart", node, 0)
    yield
    node.file("/run/no-inotify").unlink(missing_ok=True)


@fault
def pause_machine(site: Site, node: Machine) -> Lasting:
    """As a hypervisor does for a snapshot: unlike with `freeze`, the kernel is silent too."""
    node.freeze(True)
    for _ in site.excusing(node):
        yield from site.on_all_switches(lambda switch: switch.blocked(node))
    node.freeze(False)


@fault
def own_address_lost(site: Site, node: Machine) -> Lasting:
    """A network manager takes the first interface's addresses and routes away, and leaves the link up."""
    node.ip("address flush dev eth0 scope global", *(f"route del {r}" for r in site.default_routes()[:1]), check=False)
    yield
    node.ip(*[f"address replace {site.own(FRONT, node.number)} dev eth0"] * (site.situation.network != "bare"),
            *(f"route replace {route}" for route in site.default_routes()), check=False)


@fault
def each_balancer_hangs(site: Site, node: Machine) -> Lasting:
    def signal(name: str) -> None:
        pids = [str(pid) for pid, line in node.processes().items() if re.search(site.stack.balancer, line)]
        node.attempt(f"kill -{name} {' '.join(pids)}")

    for _ in site.excusing(node):
        yield from repeating(lambda: signal("STOP"), 0.3)
    signal("CONT")


@fault
def servers_slow(_: Site, __: Machine) -> Lasting:
    SLOW.touch()
    yield
    SLOW.unlink(missing_ok=True)


@fault
def servers_refuse(site: Site, _: Machine) -> Lasting:
    """As in a graceful restart: open connections go on."""
    return _filtering(site.servers, "refuse", "prerouting", f"{NEW_CONNECTION} reject with tcp reset")


@fault
def servers_filter(site: Site, _: Machine) -> Lasting:
    """A new firewall admits only the nodes' own addresses."""
    own = ", ".join(site.address(network, node.number) for network in site.networks for node in site.nodes)
    return _filtering(site.servers, "sources", "prerouting",
                      f"{NEW_CONNECTION} {'ip6' if site.ipv6 else 'ip'} saddr != {{ {own} }} drop")
