"""What operators do and what goes wrong. A fault begins, yields for as long as it lasts, and is then undone."""
import contextlib
import re
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

from .machine import DISK_SIZE, Machine
from .network import Switch
from .stack import HAPROXY_CFG, Stack
from .system import each, now, sh, until

Lasting = Iterator[None]
Function = TypeVar("Function", bound=Callable[[Any, Machine], Lasting | None])
FAULTS: dict[str, Callable[[Any, Machine], Lasting | None]] = {}


def fault(function: Function) -> Function:
    """Makes a function known to scenarios by its name. One that does not yield is over at once."""
    FAULTS[function.__name__] = function
    return function


@dataclass
class Step:
    """`fault` is one of FAULTS, or "wait". Node A is active at the start, and B is the next."""
    fault: str
    node: str
    seconds: float
    began: float = 0
    ended: float = 0

    def __str__(self) -> str:
        return " ".join(f"{self.fault} {self.node} {self.seconds:g}".split())


def parse(scenario: str, nodes: int) -> list[Step]:
    """As in 'standby A 5; wait 1; powercut B 2'. Faults do not wait for each other."""
    steps, letters = [], "ABCDE"[:nodes]
    for number, text in enumerate(filter(None, scenario.split(";")), 1):
        words = re.fullmatch(rf"\s*(?:wait|(\w+) +([{letters}])) +(\d+(?:\.\d+)?)\s*", text)
        if not words or words[1] not in (None, *FAULTS):
            raise ValueError(f"step {number}, '{text.strip()}': expected 'wait SECONDS' or 'FAULT NODE SECONDS' with "
                             f"a node from A to {letters[-1]} and one of {', '.join(FAULTS)}")
        steps.append(Step(words[1] or "wait", words[2] or "", float(words[3])))
    return steps


@dataclass
class Cluster:
    """What faults act on."""
    stack: Stack
    nodes: list[Machine] = field(default_factory=list)
    switches: list[Switch] = field(default_factory=list)
    movable: str = "haproxy"  # what an operator names in `crm resource move`
    refused: list[str] = field(default_factory=list)  # commands that failed
    undone: list[str] = field(default_factory=list)  # commands that undid a change of the CIB
    excused: list[Machine] = field(default_factory=list)  # nodes that are on, but are not expected to serve
    changed: float = 0  # when a fault last began or ended

    def next_to(self, node: Machine) -> Machine:
        return self.nodes[(self.nodes.index(node) + 1) % len(self.nodes)]

    def do(self, node: Machine, command: str, seconds: float = 90) -> bool:
        status, output = node.attempt(command, seconds)
        if status:
            self.refused.append(f"{node.name}: {command}: status {status}: {output.strip()[-200:]}")
        return not status

    def anywhere(self, command: str, first: Machine | None = None) -> None:
        """As an operator would: on whichever node responds."""
        nodes = sorted(self.nodes, key=lambda node: node is not first)
        if not until(40, lambda: any(node.attempt(command, 20)[0] == 0 for node in nodes), 0.5):
            self.refused.append(f"no node took: {command}")

    def undo(self, command: str) -> None:
        self.undone.append(command)
        self.anywhere(command)

    def pids(self, node: Machine, pattern: str) -> str:
        if not (found := " ".join(str(pid) for pid, line in node.processes().items() if re.search(pattern, line))):
            self.refused.append(f"{node.name}: no process matches '{pattern}'")
        return found

    def signal(self, node: Machine, pattern: str, name: str) -> str:
        # HAProxy's worker can be gone as soon as its master is.
        self.do(node, f"for p in {(pids := self.pids(node, pattern))}; do kill -{name} $p || [ ! -e /proc/$p ]; done")
        return pids

    def excusing(self, *nodes: Machine) -> Lasting:
        self.excused += nodes
        yield
        for node in nodes:
            self.excused.remove(node)

    def on_all_switches(self, state: Callable[[Switch], contextlib.AbstractContextManager[None]]) -> Lasting:
        with contextlib.ExitStack() as states:
            for switch in self.switches:
                states.enter_context(state(switch))
            yield

    def inflict(self, name: str, node: Machine, seconds: float | None) -> None:
        """With None for seconds the fault stays."""
        self.changed = now()
        for _ in FAULTS[name](self, node) or ():
            if seconds is None:
                return
            time.sleep(seconds)
            self.changed = now()

    def play(self, steps: Sequence[Step], active: Machine) -> None:
        def one(index: int) -> None:
            time.sleep(sum(step.seconds for step in steps[:index + 1] if step.fault == "wait"))
            if (step := steps[index]).fault != "wait":
                step.began = now()
                self.inflict(step.fault, self.node(step.node, active), step.seconds)
                step.ended = now()

        each(one, range(len(steps)))

    def node(self, letter: str, active: Machine) -> Machine:
        return self.nodes[(self.nodes.index(active) + ord(letter) - ord("A")) % len(self.nodes)]


# What an operator plans.

@fault
def stop(c: Cluster, node: Machine) -> Lasting:
    for _ in c.excusing(node):
        c.do(node, f"systemctl stop {c.stack.unit}")
        yield
        c.do(node, f"systemctl reset-failed {c.stack.unit}; systemctl start {c.stack.unit}")


@fault
def restart(c: Cluster, node: Machine) -> None:
    c.do(node, f"systemctl reset-failed {c.stack.unit}; systemctl restart {c.stack.unit}")


@fault
def standby(c: Cluster, node: Machine) -> Lasting:
    if not c.stack.has_cib:
        yield from stop(c, node)
        return
    c.anywhere(f"crm node standby {node.name}")
    yield from c.excusing(node)
    c.undo(f"crm node online {node.name}")


@fault
def move(c: Cluster, node: Machine) -> Lasting:
    if not c.stack.has_cib:
        yield from stop(c, node)
        return
    c.do(node, f"crm resource move {c.movable} {c.next_to(node).name}")
    yield
    c.undo(f"crm resource clear {c.movable}")


@fault
def reload(c: Cluster, node: Machine) -> None:
    """A changed haproxy.cfg on every node."""
    edit = f"s/timeout connect .*/timeout connect {3000 + time.monotonic_ns() % 999}/"
    for other in c.nodes:
        sh(f"sed -i '{edit}' {other.file(HAPROXY_CFG)}", check=False)
    c.do(node, c.stack.reload)


@fault
def reload_unit(c: Cluster, node: Machine) -> None:
    c.do(node, "systemctl reload buoy")


@fault
def bad_edit(c: Cluster, node: Machine) -> Lasting:
    node.attempt(f"echo '  nonsense' >>{HAPROXY_CFG}; {c.stack.reload}")
    yield from c.excusing(node)
    # In place, because the disk may be full.
    with node.file(HAPROXY_CFG).open("r+") as file:
        lines = [line for line in file if "nonsense" not in line]
        file.seek(0)
        file.writelines(lines)
        file.truncate()


@fault
def maintenance(c: Cluster, _: Machine) -> Lasting:
    c.anywhere("crm configure property maintenance-mode=true")
    yield from c.excusing(*c.nodes)
    c.undo("crm configure property maintenance-mode=false")


@fault
def refresh(c: Cluster, node: Machine) -> None:
    c.do(node, "crm resource refresh")


@fault
def flush_firewall(c: Cluster, node: Machine) -> None:
    c.do(node, "nft flush ruleset")


@fault
def poweroff(c: Cluster, node: Machine) -> Lasting:
    for _ in c.excusing(node):
        node.shut_down()
        yield
        node.power_on()


@fault
def reboot(c: Cluster, node: Machine) -> None:
    c.inflict("poweroff", node, 0)


# What nobody plans.

@fault
def powercut(_: Cluster, node: Machine) -> Lasting:
    node.cut_power()
    yield
    node.power_on()


@fault
def disk_full(_: Cluster, node: Machine) -> Lasting:
    sh(f"mount -o remount,size=$(($(df -k --output=used {node.disk} | tail -1) + 64))k {node.disk}; "
       f"cat /dev/zero >{node.disk}/filler", check=False)
    yield
    sh(f"mount -o remount,size={DISK_SIZE} {node.disk}; rm -f {node.disk}/filler")


@fault
def kill_daemon(c: Cluster, node: Machine) -> None:
    c.signal(node, c.stack.daemon, "KILL")


@fault
def kill_balancer(c: Cluster, node: Machine) -> None:
    c.signal(node, c.stack.balancer, "KILL")


@fault
def pause_daemon(c: Cluster, node: Machine) -> Lasting:
    pids = c.signal(node, c.stack.daemon, "STOP")
    yield from c.excusing(node)
    node.attempt(f"kill -CONT {pids}")


@fault
def pause_balancer(c: Cluster, node: Machine) -> Lasting:
    pids = c.signal(node, c.stack.balancer, "STOP")
    yield from c.excusing(node)
    node.attempt(f"kill -CONT {pids}")


@fault
def freeze(c: Cluster, node: Machine) -> Lasting:
    node.freeze(True)
    yield from c.excusing(node)
    node.freeze(False)


@fault
def unplug(c: Cluster, node: Machine) -> Lasting:
    return c.on_all_switches(lambda switch: switch.unplugged(node))


@fault
def drop_all(c: Cluster, node: Machine) -> Lasting:
    return c.on_all_switches(lambda switch: switch.blocked(node))


@fault
def drop_in(c: Cluster, node: Machine) -> Lasting:
    return c.on_all_switches(lambda switch: switch.dropping(f"oifname {node.name}"))


@fault
def drop_out(c: Cluster, node: Machine) -> Lasting:
    return c.on_all_switches(lambda switch: switch.dropping(f"iifname {node.name}"))


@fault
def drop_some(c: Cluster, node: Machine) -> Lasting:
    return c.on_all_switches(lambda switch: switch.dropping(
        *(f"{side} {node.name} numgen random mod 100 lt 20" for side in ("iifname", "oifname"))))
