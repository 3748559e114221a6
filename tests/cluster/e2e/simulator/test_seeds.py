"""The simulator's seeds in known-failures.txt. The invariants that a seed breaks count as its promises."""
import re

import pytest

from lab import known, turns
from lab.system import REPOSITORY, run

pytestmark = pytest.mark.outside


@pytest.mark.parametrize("name", re.findall(r"simulator/seed\[(.*?)]", " ".join(known.load())))
def test_seed(name):
    """A name is SEED, or an option and a seed, as in impaired-SEED. A suffix .N is its --timing."""
    *kinds, seed = name.rsplit("-", 1)
    seed, _, timing = seed.partition(".")
    # The command builds the simulator, and two builds would collide.
    with turns.lock("simulator"):
        output = run([REPOSITORY / "buoy", "sim", "--cluster", *(f"--{kind}" for kind in kinds), "--seed", seed,
                      "--timing", timing or "0"], check=False, seconds=900)
    if violations := dict(re.findall(r"(?m)^  (\w+): (.*)", output)):
        raise known.Broken(violations)
    assert "no violation" in output
