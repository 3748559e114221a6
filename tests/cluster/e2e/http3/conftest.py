import os

import pytest

from http3.balancer import Balancer, Origin, make_certificate
from lab.system import LOGS, PROGRAM, WORK


@pytest.fixture(autouse=True)
def origin():
    os.chdir(WORK)
    os.symlink(LOGS / "balancer.log", "output")
    Balancer.command = [str(PROGRAM), "balancer"]
    for name in "site", "client":
        make_certificate(name)
    return Origin()
