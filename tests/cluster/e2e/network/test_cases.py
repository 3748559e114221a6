"""Named cases of connection protection. With BUOY_SPLICE=off they run without it, which checks the cases."""
import os

import pytest

from lab.protection.bench import Lab
from . import cases_neighbours, cases_owners, cases_paths, cases_rules, cases_settings, cases_timers

CASES = [case for module in (cases_paths, cases_neighbours, cases_timers, cases_owners, cases_settings, cases_rules)
         for case in module.CASES]


@pytest.mark.limit(240)
@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_case(case):
    protects = os.environ.get("BUOY_SPLICE") != "off"
    if case.needs_protection and not protects:
        pytest.skip("needs protection")
    case.play(lab := Lab(protects, case.ipv6, case.interface))
    for note in lab.notes:
        print(note)
    assert not lab.problems, "\n".join([*lab.problems, lab.cluster.status()])
