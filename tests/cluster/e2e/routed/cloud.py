"""Clouds, against a fake provider: announce=command, announce=probe, and Debian's agents beside IPaddr2."""
import time
from collections.abc import Callable

from lab.routed.provider import DELAY, ELASTIC_IP, Provider
from lab.routed.site import PLAIN, PROTECTED, RoutedLab
from lab.system import REPOSITORY, require
from .bgp import AT_A_CRASH, BALANCER, address, move, one_active

EXAMPLES = REPOSITORY / "examples/announce"
PROBE_PORT = 61000
AWS = "awscli=/run/aws"
AGENTS = {
    "awsvip": (f"awsvip params secondary_private_ip={{ip}} api_delay=0 {AWS}",),
    "awseip": (f"awsvip params secondary_private_ip={{ip}} api_delay=0 {AWS}",
               f"awseip params elastic_ip={ELASTIC_IP} allocation_id=e-1 private_ip_address={{ip}} api_delay=0 {AWS}"),
    "aws-vpc-move-ip": (f"aws-vpc-move-ip params ip={{ip}} routing_table=rtb-1 interface=eth0 {AWS}",),
    "azure-lb": (f"azure-lb params port={PROBE_PORT} nc=/usr/bin/socat",),
    "gcp-ilb": (f"gcp-ilb params port={PROBE_PORT}",),
}


def start() -> tuple[RoutedLab, Provider]:
    lab = RoutedLab(None)
    provider = Provider(lab)
    provider.route_to(None)
    for node in lab.nodes:
        provider.install_tools(node)
    return lab, provider


def open_protected(lab: RoutedLab) -> None:
    # The balancer protects connections once a server has responded to the floating IP, so after the first claim.
    lab.active()
    time.sleep(3)
    lab.open(50)


def move_and_crash(lab: RoutedLab, limit: float, at_a_move: tuple[str, ...] = ()) -> None:
    open_protected(lab)
    move(lab, 40)
    time.sleep(6)
    gap = lab.expect("a planned move", at_a_move)["gap"]
    lab.crm("resource", "clear", "lb")
    lab.ask("close")
    require(60, lambda: "no address" in lab.nodes[0].buoy("drain"), "the drain is over")
    lab.open(50)
    dead = lab.active()
    dead.cut_power()
    lab.await_hops(lab.other(dead), seconds=40)
    time.sleep(6)
    counts = lab.expect("a crash", AT_A_CRASH, patience=3 * limit)
    lab.notes.append(f"no new connection for {gap:.2f} s at a planned move, for {counts['gap']:.2f} s at a crash; "
                     f"{counts[f'ended {PROTECTED}']} protected and {counts[f'ended {PLAIN}']} other connections ended")
    lab.check(counts["gap"] <= limit, f"a crash cost more than {limit} s")


def command(program: str) -> RoutedLab:
    lab, _ = start()
    one_active(lab, f"announce=command announce_command={program}")
    move_and_crash(lab, 1 + DELAY + 0.4)
    return lab


def api_down(seconds: int) -> RoutedLab:
    """Nothing moves and nothing fails. A move that is asked for meanwhile waits on the previous node."""
    lab, provider = start()
    one_active(lab, "announce=command announce_command=/run/move")
    open_protected(lab)
    first, calls = lab.active(), len(provider.calls)
    provider.is_down = True
    time.sleep(seconds)
    lab.expect("the API is down")
    lab.notes.append(f"{len(provider.calls) - calls} calls in {seconds} s without the API")
    status = lab.status()
    lab.check(status.count(f"Started {first.name}") == 2 and "Failed" not in status, f"it has acted:\n{status}")
    lab.crm("-w", "resource", "move", "lb", lab.other(first).name)
    lab.ask("close")
    time.sleep(8)
    lab.expect("a move while the API is down")
    provider.is_down = False
    lab.await_hops(lab.other(first), seconds=60)
    lab.expect("the API is back")
    provider.route_to(first.name[1:])
    lab.await_hops(lab.other(first), seconds=30)
    return lab


def probe() -> RoutedLab:
    lab, provider = start()
    provider.balance(PROBE_PORT)
    one_active(lab, f"announce=probe probe_port={PROBE_PORT}")
    move_and_crash(lab, 2)
    return lab


def agent(name: str) -> RoutedLab:
    """The configuration is Pacemaker's: it has no parameter of Buoy."""
    lab, provider = start()
    is_probed = not name.startswith("aws")
    if is_probed:
        provider.balance(PROBE_PORT)
    names = [f"cloud{i}" for i in range(len(AGENTS[name]))]
    lab.configure(
        "rsc_defaults resource-stickiness=100\n" + address("vip", lab.floating, "nic=eth0 cidr_netmask=32") + BALANCER
        + "".join(f"primitive {each} {line.format(ip=lab.floating)} op monitor interval=5 timeout=30\n"
                  for each, line in zip(names, AGENTS[name]))
        + f"group service vip lb {' '.join(names)}\n")
    require(30, lab.next_hops, "the provider has the address on a node")
    # awsvip's stop takes the address from every node until its start has ended.
    move_and_crash(lab, 9, ("failed",) if name in ("awsvip", "awseip") else ())
    lab.check("Failed" not in lab.status(), f"an agent has failed:\n{lab.status()}")
    return lab


def cases(down_seconds: int) -> dict[str, Callable[[], RoutedLab]]:
    return {
        "cloud/command": lambda: command("/run/move"),
        "cloud/hcloud": lambda: command(str(EXAMPLES / "hcloud.sh")),
        "cloud/down": lambda: api_down(down_seconds),
        "cloud/probe": probe,
        **{f"cloud/{name}": lambda name=name: agent(name) for name in AGENTS},
    }
