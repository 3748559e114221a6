import os

import pytest

from . import loop
from .balancer import Origin, make_certificate


@pytest.fixture(scope="session", autouse=True)
def origin(tmp_path_factory):
    os.chdir(tmp_path_factory.mktemp("h3"))
    for name in "site", "other":
        make_certificate(name)
    return Origin()


@pytest.fixture(autouse=True)
def fresh_start():
    open("output", "w").close()
    yield
    for connection in loop.connections():
        connection.close()
