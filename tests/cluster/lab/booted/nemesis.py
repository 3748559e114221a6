"""The nemesis's scenarios: how they are drawn, and what is promised in them. Nothing here does I/O."""
import random
from collections.abc import Sequence

from ..faults import Step

# Faults with their weights.
PLANNED = dict(standby=10, move=6, restart=6, stop=3, reinstall=2, reload_unit=3, reload=3, bad_edit=1, maintenance=2,
               extra_ip=2, refresh=1, disk_full=1, clock_step=1, flush_firewall=1)
UNPLANNED = dict(reboot=3, poweroff=2, powercut=8, kill_daemon=4, kill_balancer=3, pause_daemon=3, pause_balancer=2,
                 freeze=2, unplug=4, drop_all=4, drop_in=2, drop_out=2, drop_some=1)
BOOTS = {"reboot", "poweroff", "powercut"}
NETWORK = {"unplug", "drop_all", "drop_in", "drop_out", "drop_some"}
CUT_OFF = NETWORK - {"drop_some"}
ABSENT = {"standby", "restart", "stop", "reinstall", "bad_edit", "kill_daemon", "pause_daemon", "freeze", *BOOTS}
# How long after its fault a node may still be unable to serve.
BOOT_TIME, START_TIME = 8, 1
STALLS = {"kill_daemon", "pause_daemon", "freeze"}
TWO_OWNERS, LEASE = 0.25, 1


def draw(seed: int, nodes: int) -> str:
    """Two to four faults with waits between them."""
    dice = random.Random(seed)
    faults = PLANNED if dice.random() < 0.35 else PLANNED | UNPLANNED
    steps: list[str] = []
    for _ in range(dice.choice((2, 2, 3, 3, 4))):
        fault = dice.choices(list(faults), list(faults.values()))[0]
        node = dice.choice("ABC"[:nodes]) if steps or dice.random() < 0.2 else "A"
        steps += [f"{fault} {node} {dice.choice((0.2, 0.5, 1, 1.5, 2.5, 3.5, 5, 10))}",
                  f"wait {dice.choice((0, 0.05, 0.2, 0.5, 1, 2, 4))}"]
    return "; ".join(steps[:-1])


def too_few_nodes(steps: Sequence[Step], needs_quorum: bool = False) -> bool:
    """
    Whether at some moment two nodes were absent, so that none, or no majority, could serve.
    A node that is cut off cannot take over from an absent one. Where quorum is needed, it stops its own resources too.
    """
    away = [step for step in steps if step.fault in ABSENT | CUT_OFF]
    return any(one.node != other.node and other.began <= one.began <= other.ended
               + (BOOT_TIME if other.fault in BOOTS else START_TIME)
               and (needs_quorum or one.fault in ABSENT or other.fault in ABSENT) for one in away for other in away)


def may_lose_changes(steps: Sequence[Step]) -> bool:
    """Whether a change of the configuration may have gone to a node whose configuration did not prevail."""
    return too_few_nodes(steps) or any(step.fault in CUT_OFF for step in steps)


def longest_two_owners(steps: Sequence[Step], is_routed: bool = False) -> float:
    """
    In seconds. A daemon that stalls when a split brain ends cannot yield, so its lease must run out.
    A router chooses between two owners, so there no takeover waits for a lease.
    """
    if is_routed:
        return TWO_OWNERS + LEASE * sum(step.fault in UNPLANNED for step in steps)
    stalls = any(cut.fault in CUT_OFF and step.fault in STALLS and step.began <= cut.ended + TWO_OWNERS
                 and cut.ended <= step.ended + LEASE for cut in steps for step in steps)
    return TWO_OWNERS + LEASE * stalls


def is_planned(steps: Sequence[Step]) -> bool:
    return all(step.fault in PLANNED for step in steps) and not too_few_nodes(steps)


def is_promised(opened: float, is_protected: bool, steps: Sequence[Step], needs_quorum: bool = False) -> bool:
    """Whether the manual says that a connection survives these faults. It errs on the side of no."""
    faults, unplanned = {step.fault for step in steps}, [step for step in steps if step.fault in UNPLANNED]
    if too_few_nodes(steps, needs_quorum):
        return False
    if not unplanned:
        # A daemon that restarts in maintenance mode closes the draining connections.
        return not ("maintenance" in faults and faults & {"restart", "stop", "reinstall"})
    if {step.fault for step in unplanned} <= NETWORK and {step.node for step in steps} == {"B"}:
        return True
    return is_protected and opened < unplanned[0].began - 1
