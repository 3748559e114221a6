"""A node's first start reads the disk, and its files are stored only afterwards."""
import os

import pytest

from lab.pair import HEAD, Pair, get, until

SITE = HEAD + """frontend f
  bind :8080
  acl known path -f /mnt/etc/paths
  http-request return status 200 content-type text/plain lf-string "%[str(k),map(/mnt/etc/v.map)]"
"""


class Unsettled(Pair):
    resources = Pair.resources + "location first address 50: n1\n"

    def settle(self):
        pass

    def _await_first_loads(self):
        pass


def start_held(start, number, text=SITE):
    """Whoever loads the files on that node, whose configuration is `text`, waits at a pipe."""
    def hold(node):
        if node.number == number:
            node.write("haproxy.cfg", text)
            node.file("paths").unlink()
            os.mkfifo(node.file("paths"))

    return start({"haproxy.cfg": SITE, "paths": "", "v.map": "k 0\n"}, kind=Unsettled, before=hold)


def has_copies(node, kind="*"):
    return any(node.file("/run/buoy").glob(f"balancer-*.{kind}-copies"))


def await_reader(node):
    return until("the pipe has a reader", lambda: os.open(node.file("paths"), os.O_WRONLY | os.O_NONBLOCK))


def release(node, pipe):
    node.write("paths", "")
    os.close(pipe)


def await_tree(node):
    until("it has a tree", lambda: any(node.file("/var/lib/buoy/files/served").glob("*/at.*")))


def fail_over_after(start, edit):
    """The edit comes after the standby's first load, and before the check has read the map."""
    pair = start_held(start, 2)
    standby = pair.nodes[1]
    check = until("the standby checks its disk", lambda: standby.run("pgrep", "-f", "[-]c -f", check=False)).strip()
    standby.run("kill", "-STOP", check)
    until("the check stands", lambda: "State:\tT" in standby.run("cat", f"/proc/{check}/status"))
    release(standby, await_reader(standby))
    until("the balancer has loaded the files", standby.file("/run/buoy/balancer-haproxy.loaded").exists)

    edit(standby)
    standby.run("kill", "-CONT", check)
    await_tree(standby)
    Pair.settle(pair)
    standby.buoy("crm", "-w", "node", "standby", "n1")
    return standby


def test_edit_between_a_standbys_first_load_and_its_check_is_a_draft(start):
    fail_over_after(start, lambda standby: standby.write("v.map", "k draft\n"))
    assert get(8080)[1] == "0"


def test_file_that_is_removed_before_a_standbys_first_tree_stays_away(start):
    standby = fail_over_after(start, lambda standby: standby.file("v.map").unlink())
    assert (get(8080)[1], standby.file("v.map").exists()) == ("0", False)


@pytest.mark.parametrize("is_reloaded", [False, True], ids=["restart", "reload"])
def test_edit_during_a_clusters_first_load_is_a_draft(start, is_reloaded):
    pair = start_held(start, 1)
    active, standby = pair.nodes
    pipe = await_reader(active)
    active.write("haproxy.cfg", SITE.replace('"%[', '"edit %['))
    release(active, pipe)
    Pair.settle(pair)
    for node in pair.nodes:
        await_tree(node)
    assert get(8080)[1] == "0"

    if is_reloaded:
        active.buoy("reload")
    else:
        active.shell("kill -KILL $(cat /run/haproxy.pid)")
    expected = "edit 0" if is_reloaded else "0"
    assert until("a balancer serves", lambda: get(8080))[1] == expected
    standby.buoy("crm", "-w", "node", "standby", "n1")
    assert get(8080)[1] == expected
    assert not any(has_copies(node) for node in pair.nodes)


def test_file_that_is_corrected_on_a_standby_before_the_first_revision_serves_there(start):
    corrected = SITE.replace('"%[', '"corrected %[')
    pair = start_held(start, 1, corrected)
    active, standby = pair.nodes
    pipe = await_reader(active)
    until("the standby has loaded its files", lambda: has_copies(standby, "loaded"))
    standby.write("haproxy.cfg", corrected)
    release(active, pipe)
    await_tree(standby)
    Pair.settle(pair)
    standby.buoy("crm", "-w", "node", "standby", "n1")
    assert get(8080)[1] == "corrected 0"


def test_balancer_that_is_deleted_without_a_revision_leaves_no_copies(start):
    active, standby = start_held(start, 1).nodes
    until("the standby has loaded its files", lambda: has_copies(standby, "loaded"))
    active.buoy("crm", "--force", "configure", "delete", "haproxy")
    until("the standby's copies are gone", lambda: not has_copies(standby), 10)
    release(active, await_reader(active))
    until("the active node's copies are gone", lambda: not has_copies(active), 10)
