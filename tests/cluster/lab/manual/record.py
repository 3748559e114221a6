"""e2e/manual/commands.txt says which scenario runs which command of the manual. This checks that it does."""
import re
from collections.abc import Sequence

from ..system import REPOSITORY

FILE = REPOSITORY / "tests/cluster/e2e/manual/commands.txt"
PLACEHOLDER = r"(?<![-A-Z])[A-Z]{3,}|\bID\b|…"


def load() -> dict[str, list[str]]:
    """By scenario, in the form that it must run."""
    commands: dict[str, list[str]] = {}
    for line in FILE.read_text().splitlines():
        if line.startswith("    => "):
            commands[next(reversed(commands))][-1] = line.removeprefix("    => ")
        elif line.startswith("  "):
            commands[next(reversed(commands))].append(line.strip())
        elif line and not line.startswith("#"):
            if line in commands:
                raise ValueError(f"{FILE.name} lists {line} twice")
            commands[line] = []
    return commands


def was_run(command: str, scripts: Sequence[str]) -> bool:
    """A script must begin with the command. More arguments may follow."""
    pattern = r"\S+".join(map(re.escape, re.split(PLACEHOLDER, command)))
    return any(re.match(pattern + r"(\s|$)", script) for script in scripts)
