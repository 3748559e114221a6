"""An operator's changes. Each has a name of its own, so that it can be looked for later."""
import contextlib
import itertools
import re
from collections.abc import Sequence

from ..faults import Step, fault
from ..machine import Machine
from ..stack import Rival, runtime
from ..system import now
from .install import MAP, NOTES
from .site import Site

_numbers = itertools.count()


def _name(node: Machine) -> str:
    return f"change{next(_numbers)}-{node.name}"


@fault
def cib_change(site: Site, node: Machine) -> None:
    if site.stack.has_cib and site.do(node, f"crm_attribute -n {(name := _name(node))} -v 1", 5):
        site.acknowledged.append(("cib", name, now()))


@fault
def runtime_command(site: Site, node: Machine) -> None:
    began = now()
    with contextlib.suppress(OSError):
        if runtime(node, f"add map {MAP} {(name := _name(node))} 1", 5) == "\n":
            site.acknowledged.append(("runtime", name, began))


@fault
def apply(site: Site, node: Machine) -> None:
    if isinstance(site.stack, Rival):
        return site.inflict("reload", node, 0)
    # It replaces whole files, so it may undo an earlier one.
    site.acknowledged[:] = [change for change in site.acknowledged if change[0] != "file"]
    if site.do(node, f"echo {(name := _name(node))} 1 >>{NOTES} && buoy apply", 30):
        site.acknowledged.append(("file", name, now()))


def lost(site: Site, active: Machine, steps: Sequence[Step]) -> dict[str, str]:
    """By kind. As in HAProxy, runtime state ends with a reload, and when no balancer is left that has it."""
    ends = ("powercut", "poweroff", "reboot", "boot_behind_blocked_port", "dies_with_router", "kill_balancer",
            "kill_daemon", "stop", "restart", "standby")
    all_end = len({step.node for step in steps if step.fault in ends}) > 1
    reset = max((step.ended + 1 for step in steps if all_end or step.fault in ("reload", "apply")), default=0)
    held = active.attempt("cibadmin -Q -o crm_config", 10)[1]
    with contextlib.suppress(OSError):
        held += runtime(active, f"show map {MAP}; show map {NOTES}", 5)
    names, found = set(re.findall(r"change\d+-n\d", held)), dict[str, str]()
    for kind, name, at in site.acknowledged:
        if name not in names and (kind != "runtime" or at > reset):
            found[f"lost-{kind}"] = found.get(f"lost-{kind}", "acknowledged, and gone:") + f" {name}"
    return found
