"""What has served can be brought back: after any kind of commit, wherever the files lie, and whoever dies meanwhile."""
import contextlib
import functools
import json
import re
import time

import pytest

from lab.manual.pages import await_status
from lab.manual.site import SERVERS
from lab.slips import setups
from lab.slips.authority import DAY, DOMAIN, issue
from lab.slips.scene import Scene, is_stopped
from lab.slips.setups import PEM, WEB
from lab.stack import HAPROXY_CFG, RELEASES, release
from lab.system import each, now, require

DENY, WITHOUT_REVISIONS = WEB + "  http-request deny\n", "bc45cb08"
# No trial shows that the probes of this file fail. That takes them 5 s, and its apply is open for that long.
STALLED = WEB + "  http-request pause 20s\n"


@pytest.fixture
def scene():
    with contextlib.closing(Scene(has_probes=True)) as made:
        yield made


def changed(seconds):
    return WEB.replace("30s", f"{seconds}s")


def revisions(node):
    return json.loads(node.shell("buoy revisions --json"))


def refusal(node, command):
    code, output = node.attempt(command)
    assert code == 1, output
    return output


def all_have(scene, path, text):
    return all(node.file(path).read_text() == text for node in scene.running())


def paste_advice(scene, node):
    """Returns the command that the status advises, after it has run and repaired the site."""
    def advised():
        return re.search(r"To do +If the change was not intended: (buoy apply --(undo|revision \d+))\.",
                         node.attempt("buoy status")[1])

    command = require(40, advised, "the status names the way back", 1)[1]
    node.shell(command)
    assert scene.is_served_within(10)
    return command


def test_every_commit_is_a_revision(scene):
    active, passive = setups.web(scene)
    passive.write(HAPROXY_CFG, changed(31))
    passive.shell("SUDO_USER=operator buoy apply")
    scene.write(HAPROXY_CFG, changed(32))
    active.shell("buoy reload")
    passive.write(HAPROXY_CFG, changed(33))
    passive.shell("SUDO_USER=hook buoy reload")
    active.cut_power()
    assert scene.is_served_within(20)
    assert [(r["number"], r["how"], r["node"], r["user"], r["changed"]) for r in revisions(passive)[1:]] == [
        (2, "apply", passive.name, "operator", [HAPROXY_CFG]), (3, "reload", active.name, "root", [HAPROXY_CFG]),
        (4, "reload", passive.name, "hook", [HAPROXY_CFG])]
    assert revisions(passive)[1]["probes"] == "passed"
    assert re.search(rf"^4 \(current\) .* reload .* {HAPROXY_CFG}$", passive.shell("buoy revisions"), re.MULTILINE)
    assert "-  timeout client 33s" in refusal(passive, "buoy diff --revision 2")
    assert "expected one of: 1, 2, 3, 4" in refusal(passive, "buoy apply --revision 9")
    for options, seconds in ("--undo", 32), ("--undo", 33), ("--revision 1", 30):
        passive.shell(f"buoy apply {options}")
        assert all_have(scene, HAPROXY_CFG, changed(seconds))
    scene.power_on(active)
    scene.await_ok()
    assert all_have(scene, HAPROXY_CFG, WEB) and revisions(active) == revisions(passive)


@pytest.mark.parametrize("layout", ["outside", "linked"])
def test_way_back_writes_nothing_outside(layout):
    path, wrong = (PEM, issue(name="other.test")) if layout == "outside" else (HAPROXY_CFG, DENY)
    with contextlib.closing(Scene(has_probes=True, layout=layout)) as scene:
        active, passive = setups.web(scene)
        right = active.file(path).read_text()
        scene.write(path, wrong, 0o600)
        assert is_stopped(refusal(active, "buoy apply"))
        active.shell("buoy apply --force")
        paste_advice(scene, passive)
        assert all_have(scene, path, wrong)
        await_status(passive, rf"\AWARNING: clients are served(?s:.*)has not committed the changes of {path}")
        assert active.shell("stat -c %a /var/lib/buoy/files").strip() == "700"

        active.cut_power()
        assert scene.is_served_within(20)
        scene.reboot(active, passive)
        assert scene.is_served_within(30)

        # A reload does not bring back what was undone.
        active, passive = scene.await_service()
        assert "is skipped" in refusal(active, "buoy reload")
        scene.write(path, right, 0o600)
        scene.await_ok()


@pytest.mark.limit(900)
@pytest.mark.parametrize("layout", ["", "outside", "linked"], ids=["inside", "outside", "linked"])
def test_each_harmful_change_is_repaired(layout):
    """A tool copies it to all nodes. A reload is stopped, and after --force the pasted advice repairs the site."""
    edits = [(PEM, issue(name="other.test")), (HAPROXY_CFG, DENY), (PEM, issue(90 * DAY, -DAY)),
             (HAPROXY_CFG, WEB.replace(":443", ":433")), (HAPROXY_CFG, WEB.replace(":8080", ":8008"))]
    with contextlib.closing(Scene(has_probes=True, layout=layout)) as scene:
        active, passive = setups.web(scene)
        for path, wrong in edits:
            right = active.file(path).read_text()
            scene.write(path, wrong, 0o600)
            assert is_stopped(refusal(passive, "buoy reload"))
            assert "is skipped" in refusal(active, "buoy reload") and scene.is_served_within(10)
            passive.shell("buoy apply --force")
            paste_advice(scene, passive)
            scene.write(path, right, 0o600)
            active.shell("buoy apply")
            active, passive = scene.await_ok()


def test_applies_on_all_nodes_at_once_give_one_result(scene):
    nodes = setups.web(scene)
    for number, lag in enumerate([0, 0, 0.02, 0.05, 0.1, 0.2]):
        def apply(node, lag=lag):
            time.sleep(lag * nodes.index(node))
            return node.attempt("buoy apply")

        good = changed(31 + number)
        scene.write(HAPROXY_CFG, good)
        results = each(apply, nodes)
        assert [code for code, _ in results] == [0, 0], results
        scene.write(HAPROXY_CFG, DENY)
        results = each(apply, nodes)
        assert all(code == 1 and is_stopped(output) for code, output in results), results
        assert scene.is_served_within(10)


@pytest.mark.parametrize("victim", ["command", "passive", "active"])
def test_apply_goes_back_without_its_command_or_node(scene, victim):
    active, passive = setups.web(scene)
    node, other = (passive, active) if victim == "passive" else (active, passive)
    node.write(HAPROXY_CFG, STALLED)
    node.shell("buoy apply >/dev/null 2>&1 & echo $! >/run/apply.pid")
    require(10, lambda: other.file(HAPROXY_CFG).read_text() == STALLED, "the file arrives", 0.05)
    if victim == "command":
        node.shell("kill -STOP $(cat /run/apply.pid)")
    else:
        node.cut_power()
    require(40, lambda: other.file(HAPROXY_CFG).read_text() == WEB, "the file goes back")
    assert scene.is_served_within(20)
    other.write(HAPROXY_CFG, changed(31))
    other.shell("buoy apply")
    if victim != "command":
        scene.power_on(node)
    scene.await_ok()
    assert all_have(scene, HAPROXY_CFG, changed(31))


def test_undo_takes_the_last_change_back_and_keeps_a_renewal(scene):
    active, passive = setups.web(scene)
    active.write(HAPROXY_CFG, changed(31))
    active.shell("buoy apply")
    passive.write(PEM, renewed := issue(80 * DAY, 80 * DAY), 0o600)
    passive.shell("buoy reload")
    assert "takes revision 2 back, and keeps later" in passive.shell("buoy apply --undo")
    assert all_have(scene, HAPROXY_CFG, WEB) and all_have(scene, PEM, renewed)

    active.write(HAPROXY_CFG, DENY)
    assert is_stopped(refusal(active, "buoy apply"))
    assert "nothing to undo" in refusal(passive, "buoy apply --undo")


def test_status_names_the_harmful_revision(scene):
    active, passive = setups.web(scene)
    active.write(HAPROXY_CFG, DENY)
    active.shell("buoy apply --force")
    await_status(passive, r"began to fail with revision 2 \(apply by", 40)
    assert paste_advice(scene, passive) == "buoy apply --undo"
    scene.await_ok()


def test_vain_repair_is_no_way_back(scene):
    scene.has_probes = False
    active, _ = setups.web(scene)
    for port in 8008, 8009:
        active.write(HAPROXY_CFG, WEB.replace(":8080", f":{port}"))
        active.shell("buoy apply --force")
        await_status(active, "began to fail")
        time.sleep(17)
    assert paste_advice(scene, active) == "buoy apply --revision 1"


def test_reload_on_one_of_all_active_nodes_is_one_revision(scene):
    setups.web(scene)[0].shell(f"buoy scale out {setups.SECOND}")
    first, second = scene.await_ok()
    before = len(revisions(first))
    first.write(HAPROXY_CFG, changed(31))
    first.shell("buoy reload")
    time.sleep(2)
    assert [r["node"] for r in revisions(second)[before:]] == [first.name]
    second.shell("buoy apply --undo")
    assert all_have(scene, HAPROXY_CFG, WEB) and scene.is_served_within(10)


def test_advice_names_the_balancer_that_changed_last(scene):
    path = "/etc/second/haproxy.cfg"
    second = WEB.replace(f"443 ssl crt {PEM}", "81").replace("stats socket", "#")
    active, _ = setups.web(scene)
    scene.write(path, second)
    setups.configure(active, f"primitive second ocf:heartbeat:haproxy params conffile={path} op monitor interval=20s",
                     "colocation with-second inf: second address")
    active.shell(f"buoy probe add http://{setups.FLOATING}:81/")
    active.write(HAPROXY_CFG, changed(31))
    active.shell("buoy apply haproxy")
    active.write(path, second + "  http-request deny\n")
    active.shell("buoy apply second --force")
    active.shell(await_status(active, r"not intended: (buoy apply --\S+( \d+)? second)\.")[1])
    assert all_have(scene, path, second) and all_have(scene, HAPROXY_CFG, changed(31))


def test_end_of_a_maintenance_page_stays(scene):
    scene.has_probes = False
    active, _ = setups.web(scene)
    active.write(HAPROXY_CFG, WEB + "  http-request return status 503\n")
    active.shell(f"buoy apply --yes && buoy probe add https://{DOMAIN}/ --insecure --status 503")
    active.write(HAPROXY_CFG, DENY)
    assert "until the probe is changed too" in refusal(active, "buoy apply")
    active.write(HAPROXY_CFG, WEB)
    assert "WARNING: the probe" in active.shell("buoy apply --yes 2>&1")
    assert all_have(scene, HAPROXY_CFG, WEB)

    active.write(HAPROXY_CFG, WEB + "  http-request return status 503 if { path /closed }\n")
    active.shell(f"buoy apply --yes && buoy probe add https://{DOMAIN}/ --insecure")
    active.shell(f"buoy probe add https://{DOMAIN}/closed --insecure --status 503")
    active.write(HAPROXY_CFG, WEB)
    # Only a server can say what that path gets now, so the trial asks, and the probe decides after the load.
    assert is_stopped(refusal(active, "buoy apply --yes"))


def test_new_backend_without_a_server_is_not_ok(scene):
    scene.has_probes = False
    active, _ = setups.web(scene)
    backend = f"backend new\n  server closed {SERVERS[0]}:8008 check\n"
    active.write(HAPROXY_CFG, WEB + "  use_backend new if { path /new }\n" + backend)
    assert active.shell("buoy apply").splitlines()[-1].startswith("WARNING")


def test_console_and_report_list_revisions_without_keys(scene):
    active, _ = setups.web(scene)
    active.write(PEM, issue(), 0o600)
    active.shell("buoy apply")
    report = active.shell("buoy report /tmp/report >/dev/null && tar -xzOf /tmp/report.tar.gz")
    active.shell("buoy console --listen 127.0.0.1:8484 >/dev/null 2>&1 &")
    page = require(10, lambda: active.attempt("curl -sf --noproxy '*' http://127.0.0.1:8484/")[1], "the page comes")
    assert re.search(rf"^2 \(current\) .* apply .* {PEM}$", report, re.MULTILINE) and "Revision 2" in page
    assert "PRIVATE KEY" not in report + page


def test_renewal_that_went_back_is_reported(scene):
    active, passive = setups.web(scene, pem=issue(80 * DAY, 40 * DAY))
    renewed = issue(80 * DAY, 79 * DAY)
    active.write(HAPROXY_CFG, WEB.replace(":8080", ":8008"))
    active.write(PEM, renewed, 0o600)
    assert is_stopped(refusal(active, "buoy apply"))
    await_status(passive, rf"\AWARNING(?s:.*)The renewal of {PEM} is not in effect")
    active.write(HAPROXY_CFG, changed(31))
    active.shell("buoy reload")
    scene.await_ok()


@pytest.mark.limit(900)
def test_reloads_for_ten_minutes_keep_the_store_small(scene, record_property):
    """Real clients judge each one for up to five seconds, so they follow each other without a pause."""
    def sizes():
        return [(int(node.shell("du -sk /var/lib/buoy/files /var/lib/buoy/journal | awk '{n += $1} END {print n}'")),
                 int(node.shell("awk '/VmRSS/ {print $2}' /proc/$(pgrep -of 'buoy cluster')/status")))
                for node in scene.nodes]

    active, _ = setups.web(scene)
    began, seen = now(), []
    while len(seen) < 5:
        scene.write(HAPROXY_CFG, WEB + f"# {round(now() - began, 2)}\n" * 2000)
        active.shell("buoy reload")
        if now() - began >= 120 * (len(seen) + 1):
            seen.append(sizes())
    record_property("figures", f"{revisions(active)[-1]['number']} revisions in {now() - began:.0f} s; "
                               f"KiB of disk and memory: {seen}")
    assert len(revisions(active)) in (20, 21)
    for (disk, memory), (_, earlier) in zip(seen[-1], seen[0], strict=True):
        assert disk < 2048 and memory < 1.5 * earlier


@pytest.mark.prepare(call=functools.partial(release, WITHOUT_REVISIONS))
def test_store_of_an_earlier_release_becomes_revisions(scene):
    nodes = scene.add()
    current = nodes[0].file("/usr/bin/buoy").read_bytes()
    scene.write("/usr/bin/buoy", release(WITHOUT_REVISIONS).read_bytes(), 0o755)
    setups.web(scene)
    nodes[0].write(HAPROXY_CFG, changed(31))
    nodes[0].shell("buoy apply")
    for node in nodes:
        node.shell("systemctl stop buoy; buoy drain --now; true")
        node.write("/usr/bin/buoy", current, 0o755)
    for node in nodes:
        node.shell("systemctl start buoy")
    scene.await_ok()
    assert [(r["number"], r["how"], r["kept"]) for r in revisions(nodes[1])] == [(1, "apply", True), (2, "apply", True)]
    nodes[1].shell("buoy apply --undo")
    assert all_have(scene, HAPROXY_CFG, WEB)


@pytest.mark.prepare(call=functools.partial(release, RELEASES[-1]))
def test_revisions_beside_the_last_release(scene):
    def restart_with(node, program):
        node.write("/usr/bin/buoy", program, 0o755)
        node.shell("systemctl restart buoy")
        return scene.await_ok()

    nodes = scene.add()
    current, earlier = nodes[0].file("/usr/bin/buoy").read_bytes(), release(RELEASES[-1]).read_bytes()
    scene.write("/usr/bin/buoy", earlier, 0o755)
    setups.web(scene)
    nodes[0].write(HAPROXY_CFG, changed(31))
    nodes[0].shell("buoy apply")
    restart_with(nodes[1], current)

    # Each release commits, and each one serves, while the other follows.
    for seconds, node in enumerate(nodes, 32):
        node.write(HAPROXY_CFG, changed(seconds))
        node.shell("buoy apply")
        assert all_have(scene, HAPROXY_CFG, changed(seconds))
    for seconds, node in enumerate(nodes, 34):
        node.attempt(f"buoy move {node.name}")
        assert scene.await_service()[0] is node and scene.is_served_within(10)
        scene.await_ok()
        node.write(HAPROXY_CFG, text := changed(seconds))
        node.shell("buoy reload")
        require(30, functools.partial(all_have, scene, HAPROXY_CFG, text), "the other node follows")

    restart_with(nodes[0], current)
    nodes[0].shell("buoy apply --undo")
    assert all_have(scene, HAPROXY_CFG, changed(34))


def test_edit_that_is_taken_back_during_its_commit_stays_on_the_disk(scene):
    active, passive = setups.web(scene)
    served = active.file(HAPROXY_CFG).read_text()
    active.write(HAPROXY_CFG, changed(31))

    # The commit has read the edit, and waits for the other node.
    passive.freeze(True)
    reloading = active.spawn(*active.inside("buoy", "reload"))
    time.sleep(1)
    active.write(HAPROXY_CFG, served)
    passive.freeze(False)
    assert reloading.wait(60) == 0
    assert active.file(HAPROXY_CFG).read_text() == served
    active.shell("buoy reload")
    assert all_have(scene, HAPROXY_CFG, served)
