"""Clients that depend on Lua, SPOE or FastCGI are served across `buoy apply`, a planned move and a crash."""
import pytest

from lab.explore.verdict import Situation, check


@pytest.mark.outside
@pytest.mark.parametrize("extension", ["lua", "spoe", "fastcgi"])
def test_extension_follows_the_floating_ip(extension: str) -> None:
    check(Situation("apply A 1; wait 4; move A 3; wait 6; powercut B 6", protocol="http", extension=extension))
