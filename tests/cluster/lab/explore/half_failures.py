"""Faults that leave a node alive, and that need a whole site."""
import contextlib
import fcntl
import time

from ..faults import Lasting, fault
from ..machine import Machine
from ..traffic import PORTS
from .site import CANARY_PORT, SERVER_PORTS, Site


def _between(one: str, *others: str) -> list[str]:
    return [f"iifname {a} oifname {b}" for other in others for a, b in ((one, other), (other, one))]


@fault
def port_dead(site: Site, node: Machine) -> Lasting:
    """The port towards the clients keeps its carrier and forwards nothing."""
    with site.front.blocked(node):
        yield


@fault
def port_closed(_: Site, node: Machine) -> Lasting:
    """The node's firewall lets no new client in."""
    node.rules("input", f"tcp flags == syn tcp dport { {*PORTS.values(), CANARY_PORT} } drop", table="inet closed")
    yield
    node.run("nft", "delete", "table", "inet", "closed", check=False)


@fault
def gateway_lost(site: Site, node: Machine) -> Lasting:
    with site.front.dropping(*_between(node.name, "router")):
        yield


@fault
def peers_lost(site: Site, node: Machine) -> Lasting:
    return site.on_all_switches(lambda switch: switch.dropping(*_between(node.name, *(n.name for n in site.nodes))))


@fault
def route_lost(site: Site, node: Machine) -> Lasting:
    node.write("/run/no-route", "")
    node.ip(*(f"route del {route}" for route in site.default_routes()), check=False)
    yield
    node.file("/run/no-route").unlink(missing_ok=True)
    node.ip(*(f"route replace {route}" for route in site.default_routes()), check=False)


@fault
def server_link_lost(site: Site, node: Machine) -> Lasting:
    """Their cable, if the servers have one of their own."""
    switch, to_servers = site.segments[site.inner], f"iifname {node.name} tcp dport {set(SERVER_PORTS.values())}"
    with switch.dropping(to_servers) if switch is site.front else switch.unplugged(node):
        yield


@fault
def announcements_missed(site: Site, _: Machine) -> Lasting:
    """Router and client miss gratuitous ARP and unsolicited advertisements. Requests and replies pass."""
    unsolicited = (["icmpv6 type nd-neighbor-advert ip6 daddr ff02::1"] if site.ipv6
                   else [f"arp saddr ip {address} arp daddr ip {address}" for address in site.floating])
    with site.front.dropping(*(f"oifname {{ router, client }} {match}" for match in unsolicited)):
        yield


@fault
def boot_behind_blocked_port(site: Site, node: Machine) -> Lasting:
    """An orderly reboot. After link-up the ports block, as with spanning tree or LACP."""
    for _ in site.excusing(node):
        node.shut_down()
    for _ in site.on_all_switches(lambda switch: switch.blocked(node)):
        node.power_on()
        yield


@fault
def switch_restarts(site: Site, node: Machine) -> None:
    """No carrier for 3 s, and for 2 s more at this node. Then all ports block for 6 s."""
    for _ in site.excusing(*site.nodes):
        with site.front.dropping(""):
            with site.front.unplugged(node):
                with contextlib.ExitStack() as others:
                    for other in site.nodes:
                        others.enter_context(site.front.unplugged(other))
                    time.sleep(3)
                time.sleep(2)
            time.sleep(6)
    site.changed = time.monotonic()


@fault
def dies_with_router(site: Site, node: Machine) -> Lasting:
    """Both are guests of one hypervisor."""
    node.cut_power()
    yield from site.on_all_switches(lambda switch: switch.blocked(site.router))
    node.power_on()


@fault
def disk_read_only(site: Site, node: Machine) -> Lasting:
    """Until the next boot at the latest."""
    site.do(node, "for d in /var /etc; do mount --bind -r $d $d; done")
    yield
    node.attempt("umount -l /var /etc")


@fault
def disk_hangs(_: Site, node: Machine) -> Lasting:
    with node.file("/etc/disk.so").open() as gate:
        fcntl.flock(gate, fcntl.LOCK_EX)
        yield


def _without_descriptors(site: Site, node: Machine, pattern: str) -> Lasting:
    limits = node.attempt(f"""for p in {site.pids(node, pattern)}; do
        echo prlimit -p $p -n$(prlimit -p $p -n --raw --noheadings -o SOFT):; prlimit -p $p -n3:; done""")[1]
    yield from site.excusing(node)
    node.attempt(limits)


@fault
def daemon_without_descriptors(site: Site, node: Machine) -> Lasting:
    return _without_descriptors(site, node, site.stack.daemon)


@fault
def balancer_without_descriptors(site: Site, node: Machine) -> Lasting:
    return _without_descriptors(site, node, site.stack.balancer)


@fault
def reload_firewall(site: Site, node: Machine) -> None:
    site.inflict("flush_firewall", node, 0)
    if node in site.pods:
        site.masquerade(node)
