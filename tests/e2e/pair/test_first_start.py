"""A standby's first start and the check for its first tree read the disk side by side."""
import os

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


def fail_over_after(start, edit):
    """The edit comes after the standby's first load, and before the check has read the map."""
    def hold_standby(node):
        """Whoever loads the files there waits at the pipe."""
        if node.number == 2:
            node.file("paths").unlink()
            os.mkfifo(node.file("paths"))

    pair = start({"haproxy.cfg": SITE, "paths": "", "v.map": "k 0\n"}, kind=Unsettled, before=hold_standby)
    standby = pair.nodes[1]
    check = until("the standby checks its disk", lambda: standby.run("pgrep", "-f", "[-]c -f", check=False)).strip()
    standby.run("kill", "-STOP", check)
    until("the check stands", lambda: "State:\tT" in standby.run("cat", f"/proc/{check}/status"))
    pipe = until("the pipe has a reader", lambda: os.open(standby.file("paths"), os.O_WRONLY | os.O_NONBLOCK))
    standby.write("paths", "")
    os.close(pipe)
    until("the balancer has loaded the files", standby.file("/run/buoy/balancer-haproxy.loaded").exists)

    edit(standby)
    standby.run("kill", "-CONT", check)
    until("it has a tree", lambda: any(standby.file("/var/lib/buoy/files/served").glob("*/at.*")))
    Pair.settle(pair)
    standby.buoy("crm", "-w", "node", "standby", "n1")
    return standby


def test_edit_between_a_standbys_first_load_and_its_check_is_a_draft(start):
    fail_over_after(start, lambda standby: standby.write("v.map", "k draft\n"))
    assert get(8080)[1] == "0"


def test_file_that_is_removed_before_a_standbys_first_tree_stays_away(start):
    standby = fail_over_after(start, lambda standby: standby.file("v.map").unlink())
    assert (get(8080)[1], standby.file("v.map").exists()) == ("0", False)
