import os

import pytest

from http3.balancer import Balancer, Origin, make_certificate
from lab.system import LOGS, PROGRAM


@pytest.fixture(autouse=True)
def origin():
    os.chdir(LOGS)
    Balancer.command = [str(PROGRAM), "balancer"]
    for name in "site", "client":
        make_certificate(name)
    return Origin()
