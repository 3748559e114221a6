"""Verdicts that all kinds of site share: on the nodes' logs, on `buoy status`, and on needless harm."""
import re
from collections.abc import Callable, Mapping, Sequence

from .faults import Step
from .machine import MACHINES, TIMED_OUT, Machine
from .system import LOGS, REPOSITORY, each, until

OK, CRITICAL = 0, 2
SETTLING = 12
BUG = re.compile("|".join(line for line in (REPOSITORY / "tests/tools/bugs-in-logs.txt").read_text().splitlines()
                          if not line.startswith("#")), re.IGNORECASE)
CRASHED = {132, 134, 135, 136, 139}
# A node that is cut off cannot tell that from the death of the others. It raises the alarm, and says so.
CUT_OFF = "; unknown here: whether they reach"
# The active node can serve throughout these, even if it has them itself.
HARMLESS = {"announcements_missed", "apply", "bad_edit", "cib_change", "disk_full", "disk_hangs", "disk_read_only",
            "flush_firewall", "forgotten_move", "maintenance", "many_addresses", "many_interfaces", "many_routes",
            "many_rules", "minor_port_closed", "minor_servers_lost", "no_inotify", "old_file", "refresh", "reload",
            "reload_firewall", "reload_unit", "restarted_daemon", "runtime_command", "servers_filter", "staged_file",
            # No other node would do better.
            "servers_refuse", "servers_slow"}
# These concern the active node, whichever node they name.
SHARED = {"dies_with_router", "move", "switch_restarts"}


def bugs(logs: Mapping[str, str], expected: Sequence[str] = ()) -> dict[str, str]:
    """`expected` are patterns of the lines that the scenario has asked for."""
    lines = [f"{name}: {line.strip()[:300]}" for name, text in logs.items() for line in text.splitlines()
             if BUG.search(line) and not any(re.search(pattern, line) for pattern in expected)]
    return {"log": f"{lines[0]} ({len(lines)} such lines)"} if lines else {}


def logged_bugs(expected: Sequence[str] = ()) -> dict[str, str]:
    """Of all that has run in this sandbox."""
    logs = {log.name: log.read_text(errors="replace") for log in LOGS.glob("*.log") if log.exists()}
    return bugs(logs | {machine.name: machine.own_logs() for machine in MACHINES}, expected)


def statuses(nodes: Sequence[Machine], seconds: float = 3) -> dict[str, tuple[int, str]]:
    """Exit status and text of `buoy status`, by node."""
    return dict(zip((node.name for node in nodes), each(lambda node: node.attempt("buoy status", seconds), nodes)))


def wrong_status(reports: Mapping[str, tuple[int, str]], is_served: bool) -> dict[str, str]:
    """`is_served`: all clients are served; else none is. A node may always say that it does not know."""
    for name, (status, text) in reports.items():
        if status in CRASHED:
            return {"no-status": f"buoy status crashes on {name}: {text[:300]}"}
    first_lines = {name: (status, text.partition("\n")[0]) for name, (status, text) in reports.items()}
    wrong = "; ".join(f"{name} says '{line}'" for name, (status, line) in first_lines.items()
                      if (status == CRITICAL and CUT_OFF not in line if is_served
                          else status == OK or ": clients are served" in line))
    if not wrong:
        return {}
    return {"false-alarm": f"all are served, and {wrong}"} if is_served else {"green": f"clients fail, and {wrong}"}


def lasting_wrong_status(nodes: Sequence[Machine], is_served: Callable[[], bool]) -> dict[str, str]:
    """After an event. Until token and consensus have run out, the nodes may not know what it has done."""
    def wrong() -> dict[str, str] | None:
        before, reports = is_served(), statuses(nodes, SETTLING)
        if hanging := [name for name, (status, _) in reports.items() if status == TIMED_OUT]:
            return {"no-status": f"buoy status hangs on {hanging[0]}"}
        return wrong_status(reports, before) if before == is_served() else None

    return {} if until(SETTLING, lambda: wrong() == {}, 1) else wrong() or {}


def contradiction(nodes: Sequence[Machine]) -> dict[str, str]:
    """For sites without a steady client: whatever clients get, OK and CRITICAL cannot both be right."""
    def lines() -> list[str]:
        reports = {text.partition(":")[0]: f"{name} says '{text.splitlines()[0]}'"
                   for name, (_, text) in statuses(nodes).items() if text.startswith(("OK:", "CRITICAL:"))
                   and CUT_OFF not in text}
        return list(reports.values()) if len(reports) > 1 else []

    found = [] if until(SETTLING, lambda: not lines(), 1) else lines()
    return {"contradiction": ", and ".join(found)} if found else {}


def calm_until(steps: Sequence[Step], has_majority: bool = False) -> float:
    """When the first step began that may rightly move the floating IP off node A, or end a connection."""
    def is_harmless(step: Step) -> bool:
        # One of only two nodes cannot tell these from the other's death.
        is_split = step.fault in ("peers_lost", "drop_in") and not has_majority
        return step.fault in HARMLESS or (step.node != "A" and step.fault not in SHARED and not is_split)

    return min((step.began for step in steps if step.began and not is_harmless(step)), default=float("inf"))


def needless(moves: Sequence[float], ends: Sequence[float], calm: float = float("inf")) -> dict[str, str]:
    """From the times at which another node answered for the floating IP, and at which connections ended."""
    moved, ended = any(at < calm for at in moves), sum(at < calm for at in ends)
    harm = ["the floating IP moved"] * moved + [f"{ended} connections ended"] * bool(ended)
    return {"needless": f"{' and '.join(harm)}, although the active node could serve"} if harm else {}
