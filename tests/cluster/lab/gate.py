"""tests/cluster/release-gate.txt: the lab's scenarios that decide a release."""
from collections.abc import Collection
from dataclasses import dataclass, field

from . import known
from .system import REPOSITORY

FILE = REPOSITORY / "tests/cluster/release-gate.txt"


@dataclass
class Part:
    jobs: int
    scenarios: list[str] = field(default_factory=list)


def parse(text: str, known_failures: Collection[str]) -> dict[str, Part]:
    parts: dict[str, Part] = {}
    for number, line in enumerate(text.splitlines(), 1):
        match line.partition("#")[0].split():
            case []:
                pass
            case ["part", name, jobs] if jobs.isdigit() and name not in parts:
                parts[name] = last = Part(int(jobs))
            case [name] if parts and name not in known_failures:
                last.scenarios.append(name)
            case _:
                raise ValueError(f"{FILE.name}:{number}: expected 'part NAME JOBS' or, after that, a scenario that is "
                                 f"no known failure; found '{line}'")
    return parts


def load() -> dict[str, Part]:
    return parse(FILE.read_text(), known.load())
