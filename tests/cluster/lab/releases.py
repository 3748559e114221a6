"""For scenarios that begin with a release."""
import functools
from collections.abc import Sequence

import pytest

from .container import packages
from .machine import Machine
from .stack import release


def from_each(revisions: Sequence[str]) -> list[object]:
    """Parameters whose release is built before the scenario's sandbox is made."""
    return [pytest.param(r, marks=pytest.mark.prepare(call=functools.partial(release, r))) for r in revisions]


def copy_release(revision: str, machine: Machine) -> None:
    """To /root/older: the packages that the release's own script makes."""
    checkout = (program := release(revision)).parents[1]
    for file in packages(program, checkout).glob("*.deb"):
        machine.write(f"/root/older/{file.name}", file.read_bytes(), 0o755)
