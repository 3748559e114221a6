"""A node whose other software keeps thousands of kernel objects, and changes them."""
import itertools
from collections.abc import Callable

from ..faults import Lasting, fault
from ..machine import TIMED_OUT, Machine
from .site import Site
from .untidy import repeating

RULES, INTERFACES, ADDRESSES, ROUTES = 30_000, 1000, 2000, 100_000
# Alone, nft lists these rules in about a second.
TOOL_SECONDS = 12
LINKS = ("link add crowd up type veth peer name crowd-peer", "link set crowd-peer up")


def _address(number: int) -> str:
    return f"100.{64 + (number >> 16)}.{number >> 8 & 255}.{number & 255}"


def _churning(node: Machine, count: int, add: Callable[[int], str], delete: Callable[[int], str]) -> Lasting:
    """Adds so many objects at once, and then replaces five each second. They stay until the next boot."""
    def replace() -> None:
        node.ip(*(line for old in itertools.islice(oldest, 5) for line in (delete(old), add(old + count))), check=False)

    oldest = itertools.count()
    node.ip(*LINKS, *map(add, range(count)))
    return repeating(replace, 1)


@fault
def many_interfaces(_: Site, node: Machine) -> Lasting:
    return _churning(node, INTERFACES // 2, lambda n: f"link add c{n} up type veth peer name d{n}\nlink set d{n} up",
                     lambda n: f"link delete c{n}")


@fault
def many_addresses(_: Site, node: Machine) -> Lasting:
    return _churning(node, ADDRESSES, lambda n: f"address add {_address(n)} dev crowd",
                     lambda n: f"address del {_address(n)}/32 dev crowd")


@fault
def many_routes(_: Site, node: Machine) -> Lasting:
    return _churning(node, ROUTES, lambda n: f"route add {_address(n)} dev crowd", lambda n: f"route del {_address(n)}")


@fault
def many_rules(site: Site, node: Machine) -> Lasting:
    """As kube-proxy does: it loads all its rules, reads them back, and begins again."""
    def sync() -> None:
        for command in "nft -f /run/crowd.nft", "nft list table ip crowd":
            if node.attempt(f"{command} >/dev/null", TOOL_SECONDS)[0] == TIMED_OUT:
                site.findings["neighbour"] = f"'{command}' does not finish within {TOOL_SECONDS} s on {node.name}"

    rules = "".join(f"ip daddr {_address(n)} tcp dport 80 counter accept\n" for n in range(RULES))
    table = "table ip crowd"
    node.write("/run/crowd.nft", f"{table}\ndelete {table}\n{table} {{ chain c {{\n{rules}}}\n}}\n")
    return repeating(sync, 1)
