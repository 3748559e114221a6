import pytest

from lab.manual import images
from lab.manual.site import Site


def pytest_itemcollected(item):
    item.add_marker(pytest.mark.prepare(call=getattr(item.module, "IMAGE", images.plain)))


@pytest.fixture
def site(request):
    """A module's IMAGE names another one than plain Debian. AS_IN_THE_MANUAL gives lb1, lb2 and a router."""
    site = Site(getattr(request.module, "IMAGE", images.plain)(), getattr(request.module, "INTERFACES", 1))
    if getattr(request.module, "AS_IN_THE_MANUAL", False):
        site.node_prefix, site.has_router = "lb", True
    return site


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item):
    if ((yield).excinfo or item.config.option.logs) and "site" in item.funcargs:
        for node in item.funcargs["site"].nodes:
            node.save_journal()
