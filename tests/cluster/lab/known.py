"""tests/cluster/known-failures.txt, and what it makes of a result."""
from collections.abc import Collection
from dataclasses import dataclass

from .system import REPOSITORY

FILE = REPOSITORY / "tests/cluster/known-failures.txt"


class Broken(AssertionError):
    """Promises that a scenario breaks, each with what was seen. Only this can be a known failure."""

    def __init__(self, findings: dict[str, str]) -> None:
        super().__init__("\n".join(f"{promise}: {what}" for promise, what in findings.items()))
        self.promises = set(findings)


class Void(Broken):
    """Only times were too long, and the machine stalled. The scenario runs again."""


@dataclass(frozen=True)
class Entry:
    always: bool
    promises: frozenset[str]

    def excuses(self, broken: Collection[str]) -> bool:
        return set(broken) <= self.promises - {"wrong-bytes"}


def parse(text: str) -> dict[str, Entry]:
    entries: dict[str, Entry] = {}
    for number, line in enumerate(text.splitlines(), 1):
        match line.partition("#")[0].split():
            case []:
                pass
            case [name, "always" | "sometimes" as often, *promises] if promises and name not in entries:
                entries[name] = Entry(often == "always", frozenset(promises))
            case _:
                raise ValueError(f"{FILE.name}:{number}: expected a scenario that is not listed yet, 'always' or "
                                 f"'sometimes', and the promises that it breaks; found '{line}'")
    return entries


def load() -> dict[str, Entry]:
    return parse(FILE.read_text())
