"""Finds the commands in the status's lines "To do". Nothing here does I/O."""
import re
from collections.abc import Sequence
from dataclasses import dataclass

from .rules import Status

COMMAND = re.compile(r"(?:(?P<lead>[^:]+): )?(?P<line>(?:buoy|crm|crm_\w+|cibadmin|corosync-\w+|systemctl) .*)")
# These only show something, have a placeholder, need a second machine, or begin a sentence about the command.
NO_REPAIR = re.compile(r"^buoy (explain|diff|top|check|report|history|status|invite)\b|\b[A-Z]{2,}\b"
                       r"| (status|show|shows|lists|has|names|says|ends)\b")


@dataclass(frozen=True)
class Knowledge:
    """What the operator knows, and the status can only name as a condition."""
    right_files: str | None
    cause_is_gone: bool = False


@dataclass(frozen=True)
class Command:
    """With no `nodes` it runs where it was printed."""
    line: str
    nodes: tuple[str, ...] = ()


def parse(to_do: str, nodes: Sequence[str], knowledge: Knowledge) -> Command | None:
    """The first sentence, if it is a command whose condition holds. Later sentences are alternatives."""
    found = COMMAND.fullmatch(re.split(r"\.(?:\s|$)", to_do)[0])
    if not found or NO_REPAIR.search(found["line"]):
        return None
    lead, line = found["lead"] or "", re.sub(r",? (and )?then:? ", " && ", found["line"])
    if lead == "On the node with the right files":
        return Command(line, (knowledge.right_files,)) if knowledge.right_files else None
    if re.fullmatch("On (each|every|all|both) nodes?", lead):
        return Command(line, tuple(nodes))
    if re.fullmatch(r"On [\w-]+((, | and )[\w-]+)*", lead):
        return Command(line, tuple(re.split(", | and ", lead.removeprefix("On "))))
    # No slip is intended.
    holds = not lead or lead.endswith("not intended") or (lead == "Once the cause is gone" and knowledge.cause_is_gone)
    return Command(line) if holds else None


def commands(statuses: Sequence[Status], knowledge: Knowledge) -> dict[Command, str]:
    """Those that can be run, in the printed order, each with the first node that has printed it."""
    nodes = [status.node for status in statuses]
    worded = {s.node for s in statuses if s.to_dos and not parse(s.to_dos[0], nodes, knowledge)}
    found: dict[Command, str] = {}
    for status in statuses:
        # A node can only guess why another is offline, so its advice yields to the words of that node's own status.
        guessed = {node for node in worded if status.fields.get("nodes", {}).get(node) == "offline"}
        for to_do in status.to_dos:
            if (command := parse(to_do, nodes, knowledge)) and set(command.nodes) <= set(nodes) - guessed:
                found.setdefault(command, status.node)
    return found
