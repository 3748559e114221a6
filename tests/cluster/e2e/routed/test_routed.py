"""Floating IPs beyond one segment: BGP with BIRD and FRR, all nodes active, and a fake cloud provider."""
from collections.abc import Callable

import pytest

from lab.routed.site import RoutedLab
from . import bgp, cloud, cost


def cases(full: bool) -> dict[str, Callable[[], RoutedLab]]:
    moves, crashes, each = (100, 30, 1000) if full else (6, 2, 50)
    return {
        "moves/bird": lambda: bgp.moves("bird", False, moves, each),
        "moves/frr": lambda: bgp.moves("frr", False, moves, each),
        "moves/frr10": lambda: bgp.moves("frr10", False, moves, each),
        "moves/ipv6": lambda: bgp.moves("bird", True, 6, 50),
        "crashes/bird": lambda: bgp.crashes("bird", False, crashes),
        "crashes/frr": lambda: bgp.crashes("frr", False, crashes),
        "crashes/frr10": lambda: bgp.crashes("frr10", False, crashes),
        "crashes/ipv6": lambda: bgp.crashes("bird", True, 2),
        "newcomer": bgp.newcomer,
        "sessions": bgp.sessions,
        "filtered/bird": lambda: bgp.filtered("bird"),
        "filtered/frr": lambda: bgp.filtered("frr"),
        "filtered/frr10": lambda: bgp.filtered("frr10"),
        "daemons": bgp.daemons,
        "strangers": bgp.strangers,
        "all/rehash": lambda: bgp.rehash(*((1000, 2500) if full else (50, 100))),
        "all/bird": lambda: bgp.members("bird", False, *((6, 500) if full else (1, 50))),
        "all/frr": lambda: bgp.members("frr", False, *((6, 500) if full else (1, 50))),
        "all/frr10": lambda: bgp.members("frr10", False, *((6, 500) if full else (1, 50))),
        "all/ipv6": lambda: bgp.members("bird", True, 1, 50),
        "all/newest": bgp.newest_clients,
        "cost": lambda: cost.measure(3 if full else 1),
        **cloud.cases(600 if full else 20),
    }


@pytest.mark.limit(1800)
@pytest.mark.parametrize("name", cases(False))
def test_case(name, pytestconfig):
    lab = cases(pytestconfig.option.full)[name]()
    print(*lab.notes, sep="\n")
    assert not lab.problems, "\n".join(lab.problems)
