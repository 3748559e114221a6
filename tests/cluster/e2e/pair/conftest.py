import pytest

from lab import pair


@pytest.fixture
def start():
    with pair.network() as switch:
        yield lambda files, kind=pair.Pair, **options: kind(switch, files, **options)
