"""A line that 0.9.0 has served, and that is an error now, lets no request pass and is not hidden."""
import contextlib
import functools

import pytest

from lab.manual.site import FLOATING
from lab.slips import setups
from lab.slips.scene import Scene
from lab.slips.setups import INIT, URL, WEB
from lab.stack import HAPROXY_CFG, Stack, release
from lab.system import PROGRAM, require

LAST_THAT_IGNORED_IT = "6399b30e"
MISTYPED = WEB + ".if version_atleast(3.0)\n  http-request dney if { path /admin }\n.endif\n"


@pytest.fixture
def scene():
    with contextlib.closing(Scene()) as made:
        yield made


@pytest.mark.prepare(call=functools.partial(release, LAST_THAT_IGNORED_IT))
def test_mistyped_rule_stops_the_upgrade_or_is_named(scene):
    scene.add()
    scene.write("/usr/bin/buoy", release(LAST_THAT_IGNORED_IT).read_bytes(), 0o755)
    setups.start_web(scene)
    scene.clients.visit(URL)
    active, passive = scene.await_ok()
    active.write(HAPROXY_CFG, MISTYPED)
    active.shell("buoy apply")
    for node in passive, active:
        node.shell("systemctl stop buoy; buoy drain --now; true")
    scene.write("/usr/bin/buoy", PROGRAM.read_bytes(), 0o755)
    status, text = passive.attempt("buoy check --upgrade")
    assert status == 1 and "refuses the configuration" in text, text

    def says(words):
        status, text = passive.attempt("buoy status")
        return status != 0 and words in text

    # That release cannot run beside this one, so only a start of all nodes gets past the check.
    for node in active, passive:
        node.shell("systemctl start buoy")
    require(90, lambda: len(Stack().online(passive)) == 2, "both nodes are online", 1)
    require(60, lambda: says("CRITICAL") and says("rejects all traffic"), "the outage is named", 1)
    assert not scene.is_served_within(2)
    passive.write(HAPROXY_CFG, WEB)
    passive.shell("buoy apply --yes")
    assert scene.is_served_within(10)


@pytest.mark.prepare(call=functools.partial(release, LAST_THAT_IGNORED_IT))
def test_mistyped_rule_in_the_revision_stops_the_upgrade(scene):
    scene.layout = "linked"
    nodes = scene.add()
    scene.write("/usr/bin/buoy", release(LAST_THAT_IGNORED_IT).read_bytes(), 0o755)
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
