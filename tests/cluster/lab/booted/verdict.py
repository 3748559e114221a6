"""From what the client saw to figures, and from figures to broken promises. Nothing here does I/O."""
import re
from collections.abc import Callable
from dataclasses import dataclass

from ..known import Broken, Void
from ..traffic import Seen

OUTAGE, OUTAGE_WITH_WITNESS, OUTAGE_WHEN_PLANNED = 0.4, 1.0, 0.1
HANG = 1.0
# A connection that ends with its node is reset only when that node cannot be merely paused.
RESET = 1.7
# A late reply to one probe is counted with the next, so a clean takeover can look like two owners for one probe.
TWO_OWNERS = 0.05
# Without heartbeats, two owners find each other at the next renewal of a lease.
TWO_OWNERS_WHEN_SLOW = TWO_OWNERS + 0.25
# The lab's fence agent, which `buoy check` cannot know.
FENCE_AGENT = 1.0
STALL, LEASE = 0.1, 1.0
# A request that began so long before something happened can fail because of it.
IN_FLIGHT = 0.1
# Where only counts are judged: the longest outage, and for how long before the end no request may have failed.
NO_SERVICE, RECOVERED = 10, 1
TIMES = {"outage", "two-owners", "prediction"}


@dataclass(frozen=True)
class Event:
    fault: str
    node: str  # "active" or "passive"
    kind: str  # "unnoticed", "shutdown" (unprotected connections may end) or "crash" (and there may be an outage)
    predicted_by: str | None = None  # the line of `buoy check`; None: it has none
    seconds: float | None = None


PLANNED = "planned move, cluster stop"
NODE_DIES, NODE_IS_DEAF = "a node dies", "a node receives nothing"
EVENTS = {
    "standby": Event("standby", "active", "unnoticed", PLANNED),
    "move": Event("move", "active", "unnoticed", PLANNED),
    "restart": Event("restart", "active", "unnoticed", PLANNED),
    "reload": Event("reload", "active", "unnoticed"),
    "poweroff": Event("poweroff", "active", "shutdown", PLANNED),
    "kill-balancer": Event("kill_balancer", "active", "crash", "the balancer dies"),
    "powercut": Event("powercut", "active", "crash", NODE_DIES),
    "kill-daemon": Event("kill_daemon", "active", "crash", "a node's cluster daemon hangs"),
    # To all others, a node whose packets do not get out has died.
    "active-out": Event("drop_out", "active", "crash", NODE_DIES, 5),
    "active-in": Event("drop_in", "active", "crash", NODE_IS_DEAF, 5),
    "passive-out": Event("drop_out", "passive", "unnoticed", None, 5),
    "passive-in": Event("drop_in", "passive", "unnoticed", None, 5),
}


def prediction(report: str, event: Event) -> float | None:
    """The outage in seconds that `buoy check` reports for the event. 0: clients notice nothing. None: it is silent."""
    if not event.predicted_by:
        return None

    def seconds(text: str) -> float:
        if text.startswith("nothing"):
            return 0
        if not (number := re.search(r"\b(\d[\d.]*) s\b", text)):
            raise ValueError(f"buoy check has no time for '{event.predicted_by}':\n{report}")
        return float(number[1])

    outage = seconds(line := "".join(re.findall(rf"(?m)^  {re.escape(event.predicted_by)} +(.*)", report)[:1]))
    early = re.findall(r"(?m)^    with \S+ early +(.*)", report)
    if (event.predicted_by in (NODE_DIES, NODE_IS_DEAF) and early
            and all("(its parameter early_takeover)" in each for each in early)):
        return max(map(seconds, early))
    return round(outage + FENCE_AGENT * ("fence agent" in line), 2)


@dataclass(frozen=True)
class Figures:
    outage: float  # the longest time without a served request, at the worst target
    failed: int
    unserved: float  # the time that the failed requests stand for
    failed_besides: int  # those that began neither at the event nor during the outage
    refused_later: int  # those of them that were refused or reset when the service had long been back
    ended: int
    ended_protected: int
    hanging: int
    connections: int
    two_owners: float
    wrong_bytes: int
    stall: float  # the longest that the client itself, or a CPU, was late
    error: float  # by how much the outage may be overstated

    def __str__(self) -> str:
        return (f"outage {self.outage:.2f} s (error {self.error:.2f}), {self.failed} failed, {self.ended} of "
                f"{self.connections} ended, {self.hanging} hanging, two owners {self.two_owners:.2f} s")


def measure(seen: Seen, began: float, protects: Callable[[str], bool], two_owners: float) -> Figures:
    """Figures of the time from `began` on. `protects` says of a protocol whether it should outlive a node."""
    def longest_gap(served: list[float]) -> tuple[float, float]:
        times = [max((t for t in served if t <= began), default=began), *(t for t in served if t > began), seen.end]
        return max(zip(times, times[1:]), key=lambda gap: gap[1] - gap[0])

    gaps = [longest_gap(served) for served in seen.served.values()]
    start, end = max(gaps, key=lambda gap: gap[1] - gap[0])
    outage = end - start

    def longest_stall(since: float, until: float) -> float:
        return max((b - a for a, b in seen.stalls if b > since and a < until), default=0)

    failed = [at for at, _ in seen.failed if at > began - IN_FLIGHT]
    besides = [at for at in failed if not any(a - IN_FLIGHT < at < b for a, b in [(began, began + OUTAGE), *gaps])]
    connections = seen.connections
    # TCP's back-off can make a connection wait twice as long as the outage. Only what is beyond that is a hang.
    hanging = [c for c in connections if c.why == "hangs" or c.wait > max(2 * outage + HANG, RESET * bool(c.why))]
    ended = [c for c in connections if c.why not in ("", "hangs")]
    return Figures(
        outage=outage, failed=len(failed), unserved=len(failed) * seen.interval / len(seen.served),
        failed_besides=len(besides),
        refused_later=sum(at in besides and at > began + outage + RECOVERED and why != "TimeoutError"
                          for at, why in seen.failed),
        ended=len(ended), ended_protected=sum(protects(c.protocol) for c in ended), hanging=len(hanging),
        connections=len(connections), two_owners=two_owners,
        wrong_bytes=[*(why for _, why in seen.failed), *(c.why for c in connections)].count("WrongBytes"),
        # The client sees each end of an outage up to one interval off.
        stall=longest_stall(began, seen.end), error=2 * seen.interval + longest_stall(start, end))


def failure(findings: dict[str, str], stall: float) -> Broken:
    """A stall excuses times: never a failed request, an ended connection or a wrong byte."""
    return (Void if stall >= STALL and set(findings) <= TIMES else Broken)(findings)


def miscounted(f: Figures, seen: Seen, event: Event, may_fail: bool = False) -> list[str]:
    """The broken promises that no busy machine explains. `may_fail`: `buoy check` has predicted an outage."""
    is_crash = event.kind == "crash" or may_fail
    still_fails = any(at > seen.end - RECOVERED for at, _ in seen.failed)
    checks = {
        "unserved": f.outage > NO_SERVICE,
        "failed": f.refused_later or still_fails if is_crash else f.failed,
        "ended": f.ended if event.kind == "unnoticed" and not may_fail else f.ended_protected,
        "hanging": any(c.why == "hangs" for c in seen.connections),
        "split-brain": f.two_owners > 2 * LEASE,
        "wrong-bytes": f.wrong_bytes}
    return [name for name, is_broken in checks.items() if is_broken]


def broken(figures: Figures, event: Event, predicted: float | None, has_witness: bool, is_slow: bool = False,
           is_routed: bool = False) -> list[str]:
    """
    The names of the promises that the figures break.
    `is_slow`: the configuration cannot reach the limits. Where `buoy check` predicts an outage, that is the limit.
    `is_routed`: the router chooses between two owners, so nobody waits for a lease to end.
    """
    f, is_crash = figures, event.kind == "crash"
    allowed = OUTAGE_WHEN_PLANNED if not is_crash else OUTAGE_WITH_WITNESS if has_witness else OUTAGE
    outage = f.outage - f.error
    lost = f.ended if event.kind == "unnoticed" else f.ended_protected
    noticed = outage > min(allowed, OUTAGE) or f.failed or lost or f.hanging
    checks = {
        "outage": outage > allowed,
        "failed": f.failed_besides if is_crash else f.failed,
        "ended": lost,
        "hanging": f.hanging,
        "two-owners": f.two_owners > TWO_OWNERS + LEASE * is_routed + f.stall,
        "wrong-bytes": f.wrong_bytes,
        "prediction": predicted is not None and (outage > predicted if predicted else noticed),
    }
    if is_slow and predicted:
        checks |= {"outage": False, "failed": f.unserved - f.error > predicted, "ended": f.ended_protected,
                   "two-owners": f.two_owners > TWO_OWNERS_WHEN_SLOW + f.stall}
    return [name for name, is_broken in checks.items() if is_broken]
