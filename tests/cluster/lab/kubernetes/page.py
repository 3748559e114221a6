"""The commands of docs/kubernetes.md."""
import re
import textwrap

from ..machine import Machine
from ..system import LOGS, REPOSITORY

BLOCKS = [textwrap.dedent(block) for block in
          re.findall(r"(?m)(?:^    .*\n)+", (REPOSITORY / "docs/kubernetes.md").read_text())]


def block(part: str) -> str:
    return next(block for block in BLOCKS if part in block)


def commands(node: Machine, *parts: str) -> str:
    """The first block that has each part, with the node's name in place of cp1."""
    return "set -e\n" + re.sub("cp1(?!=)", node.name, "".join(map(block, parts)))


def follow(node: Machine, *parts: str) -> str:
    output = node.shell(script := commands(node, *parts), 500)
    with open(LOGS / "page.log", "a") as log:
        log.write(f"{node.name}# {script}{output}\n")
    return output
