"""Procedures as the manual prints them."""
import re
import textwrap

from ..machine import Machine
from ..system import REPOSITORY, Failure, until
from .site import on

PAGES = ("recover", "maintenance", "changes", "cluster", "upgrade", "own-service", "web-site", "scale-out", "tls",
         "recipes")
STATUS = "buoy status"
# A here-document, or a line with its continuations.
COMMAND = r".*<<'END'\n(?:.*\n)*?END|(?:.*\\\n)*.+"


def blocks(heading: str) -> list[list[str]]:
    """The commands of each indented block up to the next heading. Unpack them all, so that a new one fails the test."""
    text = "\n".join((REPOSITORY / f"docs/{page}.md").read_text() for page in PAGES)
    section, = re.findall(rf"(?ms)^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", text)
    return [re.findall(COMMAND, textwrap.dedent(block).strip())
            for block in re.findall(r"(?m)(?:^    .*\n)+", section)]


def site_file() -> str:
    """The haproxy.cfg that the web tutorial shows. A unit test holds it to what `buoy init --site` writes."""
    page = (REPOSITORY / "docs/web-site.md").read_text()
    block, = re.findall(r"(?m)^    # buoy init wrote.*\n(?:\n?    .*\n)+", page)
    return textwrap.dedent(block)


def await_status(machine: Machine, pattern: str = r"\AOK: .* a failover would work", seconds: float = 30,
                 command: str = STATUS) -> re.Match[str]:
    if found := until(seconds, lambda: re.search(pattern, machine.attempt(command)[1]), 0.3):
        return found
    raise Failure(f"{machine.name}: expected '{pattern}' in:\n{machine.attempt(command)[1]}")


def follow(machine: Machine, block: list[str]) -> None:
    """Each command must succeed. The manual gives `buoy status` some seconds to say OK."""
    for command in block:
        if command == STATUS:
            await_status(machine)
        else:
            print(on(machine, command))
