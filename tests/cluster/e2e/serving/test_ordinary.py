"""An operator's ordinary steps give the results of HAProxy with keepalived, and none worse than the last release's."""
import pytest

from lab.explore.ordinary.plan import Plan, draw
from lab.explore.ordinary.search import check

pytestmark = pytest.mark.outside
CASES = {
    "drain-misses-change": Plan("web", "touch; move; rule apply; touch; standby; rule reload"),
    "drain-keeps-failing-clients": Plan("web", "servers_lost"),
    "runtime-outlives-files": Plan("web", "certificate both; map socket; certificate reboots"),
    "passive-command-stops-service": Plan("web", "own_server"),
    "change-taken-back": Plan("web", "server both; server apply; map both; map reboots"),
    "change-just-after-an-apply": Plan("database", "rule apply; server both; server reboots"),
}


@pytest.mark.parametrize("name", CASES)
def test_ordinary_case(name):
    check(CASES[name])


@pytest.mark.parametrize("seed", [86, 25, 15])
def test_ordinary_seed(seed):
    check(draw(seed))
