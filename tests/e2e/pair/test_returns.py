"""What a node that was away has on its disk, and what its next commit carries."""
import time

import pytest

from lab.pair import VIP, get, until
from lab.system import certificate, sh
from pair.test_commits import (all_serve, commit_and_go_back, commit_changes, complaint, config, heal, isolate,
                               revisions, served, site, visit)


def certificates(node):
    return sorted(file.name for file in node.file("/mnt/etc/certs").iterdir())


def pointer(node):
    return list(node.file("/var/lib/buoy/files/served").glob("*/at.*"))


def leave(pair, node):
    node.cut_power()
    until("it is alone", lambda: pair.members(pair.other(node)) == 1)


def come_back(pair, node, expected):
    node.power_on()
    node.start_daemon()
    pair.settle()
    all_serve(pair, expected)
    # No event tells that a disk is left alone.
    time.sleep(3)


def test_old_file_that_a_failed_commit_had_too_follows(start):
    pair = start(site())
    a, away = pair.active, pair.passive
    a.buoy("apply")
    leave(pair, away)
    a.write("v.map", "k 1\n")
    a.buoy("reload")
    a.write("v.map", "k 0\n")
    commit_and_go_back(a)
    come_back(pair, away, "0 1")
    away.attempt("buoy reload")
    assert served(pair.active) == "0 1"


def test_node_without_its_store_brings_no_removed_file_back(start):
    pair = start(site() | {"certs/old.pem": certificate("old")})
    a, away = pair.active, pair.passive
    a.write("v.map", "k 5\n")
    a.buoy("reload")
    leave(pair, away)
    sh(f"rm -r {away.mnt}/state/files {away.mnt}/state/journal")
    commit_changes(a)
    come_back(pair, away, "0 1")
    away.attempt("buoy reload")
    assert certificates(a) == ["a.pem", "new.pem"]


@pytest.mark.parametrize("then", ["nothing", "failure", "commit"])
def test_edit_outlasts_a_crash_before_its_way_back(start, then):
    pair = start(site())
    a, b = pair.active, pair.passive
    a.buoy("apply")
    visit("/")
    before = pointer(b)
    b.write("haproxy.cfg", harmful := config(1, ":7001 check inter 200", ":7999 check inter 2s"))
    b.shell("buoy reload >/dev/null 2>&1 &")
    until("both have it", lambda: pointer(b) != before and a.read("haproxy.cfg") == harmful)
    leave(pair, b)
    until("it goes back", lambda: revisions(a)[-1]["how"] == "rollback" and a.read("haproxy.cfg") == config(0))
    assert revisions(a)[-1]["node"] == a.name
    a.write("v.map", "k 0\n" if then == "nothing" else "k 1\n")
    if then == "failure":
        time.sleep(3)
        visit("/")
        a.write("haproxy.cfg", config(2, ":7001", ":7998"))
        a.refusal("reload")
    elif then == "commit":
        a.buoy("reload")
    come_back(pair, b, "0 1" if then == "commit" else "0 0")
    if then == "nothing":
        assert b.read("haproxy.cfg") == harmful
        return
    copies = [file.read_text() for file in b.file("/var/lib/buoy/files/replaced").rglob("haproxy.cfg")]
    assert (b.read("haproxy.cfg"), copies) == (config(0), [harmful])


@pytest.mark.parametrize("last", ["active", "passive"])
def test_merge_whose_files_fail_leaves_no_old_file(start, last):
    rule = "  acl known path -f /mnt/etc/paths\n"
    text = config(0, "frontend f\n", f"frontend f\n{rule}")
    pair = start(site(text) | {"paths": "/a\n"})
    a, b = pair.active, pair.passive
    a.buoy("apply")
    isolate(pair, a)
    b.write("paths", "/a(\n")
    a.write("haproxy.cfg", text.replace("known path", "known path_reg"))
    a.write("v.map", "k 1\n")
    for node in (b, a) if last == "active" else (a, b):
        node.buoy("reload")
    heal(pair, a)
    until("a conflict", lambda: "No conflicts" not in b.buoy("crm", "cluster", "conflicts"))
    time.sleep(5)
    kept = served(pair.active)
    for node in b, a:
        node.attempt("buoy reload")
        assert served(pair.active) == kept


@pytest.mark.parametrize("event", ["power-cut", "daemon-restart"])
def test_failed_undo_leaves_no_undone_file(start, event):
    pair = start(site())
    a, b = pair.active, pair.passive
    a.write("haproxy.cfg", dead := config(1, ":7001 check inter 200", ":7999 check inter 2s"))
    a.buoy("apply", "--force")
    a.write("haproxy.cfg", config(2))
    a.buoy("apply", "--yes")
    until("it serves", lambda: get(8080)[0] == 200)
    a.buoy("probe", "add", f"http://{VIP}:8080/")
    b.shell("buoy apply --undo --yes >/dev/null 2>&1 &")
    until("both have it", lambda: a.read("haproxy.cfg") == b.read("haproxy.cfg") == dead)
    if event == "power-cut":
        leave(pair, b)
        until("it goes back", lambda: revisions(a)[-1]["how"] == "rollback")
        come_back(pair, b, "2 0")
    else:
        pair.kill_daemon(b)
    all_serve(pair, "2 0")
    until(lambda: f"the disks follow: {complaint(a)}",
          lambda: a.read("haproxy.cfg") == b.read("haproxy.cfg") == config(2), 10)


def test_draft_that_a_missed_apply_replaces_has_a_copy(start):
    pair = start(site())
    a, away = pair.active, pair.passive
    a.buoy("apply")
    away.write("v.map", "k draft\n")
    leave(pair, away)
    a.write("haproxy.cfg", config(2))
    a.buoy("apply")
    commit_and_go_back(a)
    come_back(pair, away, "2 0")
    assert (away.read("haproxy.cfg"), away.read("v.map")) == (config(2), "k 0\n")
    assert "kept the replaced file" in away.log.read_text()
