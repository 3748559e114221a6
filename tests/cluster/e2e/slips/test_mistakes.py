"""A line that the last release has served, and that is an error now, lets no request pass and is not hidden."""
import contextlib
import functools

import pytest

from lab.manual.site import FLOATING
from lab.slips import setups
from lab.slips.scene import Scene
from lab.slips.setups import INIT, URL, WEB
from lab.stack import HAPROXY_CFG, RELEASES, release
from lab.system import PROGRAM, require

MISTYPED = WEB + ".if version_atleast(3.0)\n  http-request dney if { path /admin }\n.endif\n"


@pytest.fixture
def scene():
    with contextlib.closing(Scene()) as made:
        yield made


@pytest.mark.prepare(call=functools.partial(release, RELEASES[-1]))
def test_mistyped_rule_stops_the_upgrade_or_is_named(scene):
    scene.add()
    scene.write("/usr/bin/buoy", release(RELEASES[-1]).read_bytes(), 0o755)
    setups.start_web(scene)
    scene.clients.visit(URL)
    active, passive = scene.await_ok()
    active.write(HAPROXY_CFG, MISTYPED)
    active.shell("buoy apply")
    scene.write("/usr/bin/buoy", PROGRAM.read_bytes(), 0o755)
    assert passive.attempt("buoy check --upgrade")[0] == 1
    passive.shell("systemctl stop buoy")
    assert passive.attempt("buoy check --upgrade")[0] == 1

    def says(words):
        status, text = passive.attempt("buoy status")
        return status != 0 and words in text

    passive.shell("systemctl start buoy")
    require(60, lambda: says(f"on {passive.name} rejects all traffic"), "the standby's closed proxy is named", 1)
    active.shell("systemctl restart buoy")
    require(60, lambda: says("CRITICAL") and says("rejects all traffic"), "the outage is named", 1)
    assert not scene.is_served_within(2)
    passive.write(HAPROXY_CFG, WEB)
    passive.shell("buoy apply --yes")
    assert scene.is_served_within(10)


@pytest.mark.prepare(call=functools.partial(release, RELEASES[-1]))
def test_mistyped_rule_in_the_revision_stops_the_upgrade(scene):
    scene.layout = "linked"
    nodes = scene.add()
    scene.write("/usr/bin/buoy", release(RELEASES[-1]).read_bytes(), 0o755)
    setups.start_web(scene, MISTYPED)
    scene.clients.visit(URL)
    active, _ = scene.await_ok()
    require(30, lambda: '"current"' in active.shell("buoy revisions --json"), "the files are a revision", 1)
    scene.write("/etc/git/haproxy.cfg", WEB)
    active.shell("buoy reload")
    require(30, lambda: active.shell("buoy revisions --json").count('"current"') == 2, "so are the next", 1)
    active.attempt("buoy apply --undo")
    scene.write("/usr/bin/buoy", PROGRAM.read_bytes(), 0o755)
    for node in nodes:
        node.shell(f"buoy balancer -c -f {HAPROXY_CFG}")
        status, text = node.attempt("buoy check --upgrade")
        assert status == 1 and "the current revision" in text, text


def test_init_and_migrate_refuse_a_mistyped_rule(scene):
    node, _ = scene.add()
    setups.web_files(scene, MISTYPED)
    status, text = node.attempt("buoy migrate")
    assert status and "Buoy can run it" not in text and "haproxy.cfg:" in text, text
    status, text = setups.daemons(scene).attempt(f"{INIT} --address {FLOATING}")
    assert status == 1 and f"correct {HAPROXY_CFG} first" in text, text
