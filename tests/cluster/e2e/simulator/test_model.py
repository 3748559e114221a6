"""Checks cib.pml with spin. design/cib.md explains the rules."""
import re
from pathlib import Path

import pytest

from lab.system import sh

pytestmark = pytest.mark.outside
RULES = {"RING", "VOTES", "HONEST", "PREFIX", "MERGE"}
BUOY, WITHOUT_MERGING = RULES - {"PREFIX"}, RULES - {"MERGE"}


def loses_a_change(directory, rules, nodes=3, rings=3, changes=3):
    flags = " ".join(f"-D{rule}={int(rule in rules)}" for rule in RULES)
    output = sh(f"cd {directory} && cp '{Path(__file__).with_name('cib.pml')}' . && "
                f"spin {flags} -DN={nodes} -DRINGS={rings} -DCHANGES={changes} -a cib.pml && "
                "gcc -O1 -w -DSAFETY -DNOREDUCE -o pan pan.c && ./pan -E -m3000000", seconds=600)
    assert "depth too small" not in output
    return int(re.search(r"errors: (\d+)", output)[1]) > 0


@pytest.mark.parametrize("size", [(2, 5, 4), (3, 4, 3), (5, 3, 2)], ids=["2", "3", "5"])
@pytest.mark.parametrize("rules", [BUOY, WITHOUT_MERGING], ids=["buoy", "without-merging"])
def test_model_keeps_every_change(tmp_path, rules, size):
    assert not loses_a_change(tmp_path, rules, *size)


@pytest.mark.parametrize("rule", ["VOTES", "HONEST", "MERGE"])
def test_model_needs(tmp_path, rule):
    assert loses_a_change(tmp_path, BUOY - {rule})


@pytest.mark.parametrize("rule", sorted(WITHOUT_MERGING))
def test_model_without_merging_needs(tmp_path, rule):
    assert loses_a_change(tmp_path, WITHOUT_MERGING - {rule})
