"""Only committed files serve, whatever the disks have, and a reload is a commit."""
import json
import ssl
import time

import pytest

from lab import stack, system
from lab.pair import HEAD, HERE, VIP, Node, Pair, get, until
from lab.system import certificate, sh

SITE = HEAD + f"""frontend f
  bind :8080
  bind :8443 ssl crt /mnt/etc/certs
  http-request deny if {{ path /admin }}
  http-request return status 200 content-type text/plain lf-string "VERSION %[str(k),map(/mnt/etc/v.map)]" \
if {{ path /version }}
  default_backend web
backend web
  server a {HERE}:7001 check inter 200
"""
OUTSIDE = "/etc/ssl/site.pem"


def config(version, old="", new=""):
    return SITE.replace("VERSION", str(version)).replace(old, new)


def site(text=None):
    return {"haproxy.cfg": text or config(0), "v.map": "k 0\n", "certs/a.pem": certificate("a")}


def served(node):
    """The versions of the configuration and of the map."""
    return get(8080, "/version", node.address)[1]


def all_serve(pair, expected):
    online = [node for node in pair.nodes if node.daemon]
    until(lambda: f"{[served(n) for n in online]}", lambda: all(served(n) == expected for n in online))


def complaint(node):
    return node.buoy("crm", "status").partition("Nodes Differ:")[2].strip()


def revisions(node):
    return json.loads(node.buoy("revisions", "--json"))


def shown(pem):
    return ssl.PEM_cert_to_DER_cert(pem[pem.index("-----BEGIN CERT"):pem.index("-----END CERT") + 25])


def cold_start(pair):
    for node in pair.nodes:
        node.cut_power()
    for node in pair.nodes:
        node.power_on()
        node.start_daemon()
    pair.settle()


def visit(path):
    """Fills the sample of recent requests."""
    for _ in range(5):
        get(8080, path)


def isolate(pair, node):
    # A node that is cut off before it has fetched the cluster's first files commits its whole disk.
    until("each has a tree", lambda: all(any(n.file("/var/lib/buoy/files/served").glob("*/at.*")) for n in pair.nodes))
    node.rules("input", f"ip saddr {pair.other(node).address} drop", table="ip split")
    node.rules("output", f"ip daddr {pair.other(node).address} drop", table="ip split2")
    until("both are alone", lambda: all(pair.members(each) == 1 for each in pair.nodes))


def heal(pair, node):
    node.run("nft", "delete table ip split; delete table ip split2")
    until("they meet", lambda: all(pair.members(each) == 2 for each in pair.nodes))
    pair.settle()


def test_no_edit_serves_after_a_move_a_crash_or_a_cold_start(start):
    pair = start(site())
    for node in pair.nodes:
        node.write("haproxy.cfg", config(1, "  http-request deny if { path /admin }\n"))
        node.write("certs/0.pem", certificate("draft"))
    until("the edit is named", lambda: "has not committed the changes of" in complaint(pair.active))
    first = get(8443, tls=True)[2]
    for event in pair.move, pair.kill_balancer, lambda: pair.revive(pair.crash()):
        event()
        assert (served(pair.active), get(8080, "/admin")[0], get(8443, tls=True)[2]) == ("0 0", 403, first)

    for node in pair.nodes:
        sh(f"rm -r {node.mnt}/etc/*")
    cold_start(pair)
    assert (served(pair.active), get(8443, tls=True)[2]) == ("0 0", first)
    pair.active.buoy("apply", "--revision", "1")
    assert [node.read("haproxy.cfg") for node in pair.nodes] == [config(0)] * 2
    until(lambda: complaint(pair.active), lambda: not complaint(pair.active))
    assert len(revisions(pair.active)) == 1


@pytest.mark.parametrize("command", ["buoy reload", "crm resource reload haproxy", "crm -w resource restart haproxy",
                                     "kill -USR2 $(cat /run/haproxy.pid)"], ids=["buoy", "crm", "restart", "signal"])
def test_each_kind_of_reload_commits_and_refuses(start, command):
    pair = start(site())
    a, b = pair.active, pair.passive
    a.write("haproxy.cfg", config(1))
    a.shell(command)
    all_serve(pair, "1 0")
    until("the disk follows", lambda: b.read("haproxy.cfg") == config(1))
    pair.settle()
    visit("/")
    pair.active.write("haproxy.cfg", harmful := config(2, "{ path /admin }", "TRUE"))
    code, output = pair.active.attempt(command)
    assert "USR2" in command or (code and "would turn away" in output), output
    until("the log has the reason", lambda: "is refused: the new files would turn away" in pair.active.log.read_text())
    until("the status has it too", lambda: "would turn away" in pair.passive.buoy("status", check=False))
    assert [served(node) for node in pair.nodes] == ["1 0"] * 2 and pair.active.read("haproxy.cfg") == harmful


@pytest.mark.parametrize("draft", [config(1, "{ path /admin }", "{ path /none }"), config(1) + "nonsense\n"],
                         ids=["unconfirmed", "invalid"])
def test_refused_edit_neither_serves_nor_blocks_a_job(start, draft):
    pair = start(site())
    visit("/admin")
    for node in pair.nodes:
        node.write("haproxy.cfg", draft)
    pair.active.refusal("apply")
    for version, node in enumerate(pair.nodes, 1):
        node.refusal("reload")
        node.write("v.map", f"k {version}\n")
        assert "haproxy.cfg is skipped" in node.attempt("buoy reload")[1]
        all_serve(pair, f"0 {version}")
    assert [node.read("haproxy.cfg") for node in pair.nodes] == [draft] * 2
    pair.passive.write("haproxy.cfg", config(2))
    pair.passive.buoy("reload")
    all_serve(pair, "2 2")


def test_reload_passes_once_the_missing_file_has_come(start):
    pair = start(site())
    pair.active.write("haproxy.cfg", config(1, "{ path /admin }", "{ path -f /mnt/etc/paths }"))
    pair.active.refusal("reload")
    pair.active.write("paths", "/admin\n")
    pair.active.buoy("reload")
    all_serve(pair, "1 0")


def test_reload_that_loses_a_backend_goes_back_and_a_ban_does_not(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    visit("/")
    b.write("haproxy.cfg", harmful := config(1, ":7001", ":7999"))
    assert "backend web had a server up" in b.refusal("reload")
    assert (served(a), a.read("haproxy.cfg"), b.read("haproxy.cfg")) == ("0 0", config(0), harmful)
    b.write("haproxy.cfg", config(1, "{ path /admin }", f"{{ src {HERE} }}"))
    b.buoy("reload")
    assert get(8080)[0] == 403


def test_renewal_on_one_node_is_served_and_never_taken_back(start):
    """The certificate lies where no commit may write."""
    old, new = certificate("a"), certificate("a")
    pair = start(site(config(0, "/mnt/etc/certs", OUTSIDE)) | {OUTSIDE: old})
    a, b = pair.active, pair.passive
    b.write(OUTSIDE, new)
    b.buoy("reload")
    assert (get(8443, tls=True)[2], a.read(OUTSIDE)) == (shown(new), old)
    pair.kill_daemon(a)
    for version, command in enumerate(["reload", "apply", "apply --force"], 1):
        a.write("v.map", f"k {version}\n")
        a.buoy(*command.split())
        assert (served(pair.active), get(8443, tls=True)[2]) == (f"0 {version}", shown(new))
    time.sleep(3)
    assert not complaint(a)


def test_reload_on_a_standby_before_its_first_tree_is_a_commit(start):
    """A large map keeps the standby busy with the cluster's first files."""
    entries = "".join(f"key{n} value\n" for n in range(300_000))
    pair = start(site() | {"v.map": "k 0\n" + entries})
    pair.passive.write("haproxy.cfg", config(1))
    pair.passive.buoy("reload")
    assert [served(node) for node in pair.nodes] == ["1 0", "1 0"]


def test_file_that_comes_while_a_standby_makes_its_first_tree_is_a_draft(start):
    """The edited configuration makes the standby check its disk, and a large list makes that take long."""
    paths = "".join(f"/{n}\n" for n in range(300_000))
    rule = "  acl known path -f /mnt/etc/paths\n"
    pair = start(site(config(0, "frontend f\n", f"frontend f\n{rule}")) | {"paths": paths})
    standby, first = pair.passive, get(8443, tls=True)[2]
    standby.write("haproxy.cfg", config(1))
    # That file exists during a check. If the first tree is made already, the result must be the same.
    system.until(3, standby.file("/run/buoy/files.out").exists, 0.01)
    standby.write("certs/0.pem", certificate("draft"))
    until("the edit is named", lambda: "has not committed the changes of" in complaint(pair.active))
    pair.move()
    assert (served(pair.active), get(8443, tls=True)[2]) == ("0 0", first)


class LastNodeIsLate(Pair):
    def __init__(self, switch, files):
        self.switch, self.nodes = switch, [Node(switch, number, files) for number in (1, 2, 3)]
        conf = stack.corosync_conf({node.name: node.address for node in self.nodes}, "token: 1000")
        for node in self.nodes:
            node.write(stack.COROSYNC_CONF, conf)
            node.write(stack.AUTHKEY, bytes(range(256)), 0o400)
        for node in self.nodes[:2]:
            node.start_daemon()
        until("two nodes are members", lambda: self.members(self.nodes[0]) == 2)
        self.nodes[0].buoy("crm", "configure", text=self.resources)


def commit_changes(node):
    """One file changes, one goes and one comes."""
    node.write("v.map", "k 1\n")
    node.file("/mnt/etc/certs/old.pem").unlink()
    node.write("certs/new.pem", certificate("new"))
    node.buoy("reload")


def commit_and_go_back(node):
    visit("/")
    node.write("haproxy.cfg", config(1, ":7001", ":7999"))
    assert "backend web had a server up" in node.refusal("reload")


def follows_and_takes_nothing_back(late, other):
    def disk(node):
        return node.read("v.map"), sorted(file.name for file in node.file("/mnt/etc/certs").iterdir())

    before = revisions(other)
    late.start_daemon()
    until(lambda: f"its disk follows: {disk(late)}", lambda: disk(late) == ("k 1\n", ["a.pem", "new.pem"]))
    late.attempt("buoy reload")
    assert get(8080, "/version")[1] == "0 1"
    assert [r["number"] for r in revisions(other)] == [r["number"] for r in before]


@pytest.mark.parametrize("head", ["commit", "way-back", "way-back-of-its-files"])
def test_node_that_starts_late_takes_no_commit_back(start, head):
    a, _, late = start(site() | {"certs/old.pem": certificate("old")}, kind=LastNodeIsLate).nodes
    until("the first commit", lambda: revisions(a))
    commit_changes(a)
    if head != "commit":
        commit_and_go_back(a)
    if head == "way-back-of-its-files":
        late.write("haproxy.cfg", a.read("haproxy.cfg"))
    follows_and_takes_nothing_back(late, a)


def test_node_that_returns_after_a_way_back_takes_no_commit_back(start):
    pair = start(site() | {"certs/old.pem": certificate("old")})
    a, away = pair.active, pair.passive
    a.buoy("apply")
    away.cut_power()
    until("it is alone", lambda: pair.members(a) == 1)
    commit_changes(a)
    commit_and_go_back(a)
    away.power_on()
    follows_and_takes_nothing_back(away, a)


def test_reload_overwrites_no_edit_elsewhere(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    b.write("haproxy.cfg", config(7))
    a.write("haproxy.cfg", config(1))
    a.write("v.map", "k 1\n")
    a.buoy("reload")
    all_serve(pair, "1 1")
    assert (b.read("haproxy.cfg"), b.read("v.map")) == (config(7), "k 1\n")


def test_template_that_differs_by_node_stays_each_nodes_own(start):
    def deploy(node, version):
        node.write("haproxy.cfg", config(f"{node.name}.{version}") + f"listen own\n  bind {node.address}:8099\n")

    pair = start(site(), before=lambda node: deploy(node, 0))
    a, b = pair.nodes
    for version, (first, second) in enumerate([(a, b), (b, a)], 1):
        for node in first, second:
            deploy(node, version)
            node.write("v.map", f"k {version}\n")
            node.buoy("reload")
            assert served(node) == f"{node.name}.{version} {version}"
    cold_start(pair)
    assert [served(a), served(b)] == ["n1.2 2", "n2.2 2"]


def test_undo_keeps_later_lists(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    a.write("haproxy.cfg", config(1))
    a.buoy("apply")
    for version in range(1, 26):
        b.write("v.map", f"k {version}\n")
        b.buoy("reload")
    assert [r["number"] for r in revisions(a)] == [1, 2, 25, 26, 27]
    status, said = a.attempt("echo n | script -qec 'buoy apply --undo' /dev/null")
    assert status == 1 and "buoy apply --revision 26" in said and "take back revision 2 of" in said, said
    all_serve(pair, "1 25")
    for version in 0, 1:
        a.buoy("apply", "--undo")
        all_serve(pair, f"{version} 25")
        assert b.read("haproxy.cfg") == config(version)


def test_commit_names_the_server_that_it_brings_back(start):
    a = start(site()).active
    a.buoy("server", "maint", "web/a", "--force")
    a.write("haproxy.cfg", config(1))
    assert "was taken out" not in a.attempt("buoy apply --yes")[1]
    a.write("haproxy.cfg", config(1).replace("inter 200", "inter 300"))
    assert "web/a was taken out, and a change of its line ends that" in a.attempt("buoy apply --yes")[1]


def test_change_in_file_and_socket_outlasts_a_cold_start(start):
    pair = start(site())
    a, renewed = pair.active, certificate("a")
    process = a.balancer()
    a.write("v.map", "k 1\n")
    a.ask("set map /mnt/etc/v.map k 1")
    a.write("certs/a.pem", renewed)
    a.ask(f"set ssl cert /mnt/etc/certs/a.pem <<\n{renewed.strip()}\n")
    a.ask("commit ssl cert /mnt/etc/certs/a.pem")
    until("both are recorded", lambda: (pair.passive.read("v.map"), pair.passive.read("certs/a.pem"))
          == ("k 1\n", renewed))
    assert a.balancer() == process and revisions(a)[-1]["how"] == "runtime"

    # An edit that no command has made is no such change.
    a.write("v.map", "k 2\n")
    until("the edit is named", lambda: "v.map" in complaint(a))
    cold_start(pair)
    assert (served(pair.active), get(8443, tls=True)[2]) == ("0 1", shown(renewed))


@pytest.mark.parametrize("editor", ["active", "passive"])
def test_file_that_is_put_back_beats_the_record_of_a_command(start, editor):
    pair = start(site())
    a = getattr(pair, editor)
    b = pair.other(a)
    pair.active.ask("set map /mnt/etc/v.map k 1")
    all_serve(pair, "0 1")

    # A job has written both disks. One file is put back before the other node looks at its own.
    time.sleep(0.1)
    a.write("v.map", "k 0\n")
    b.write("v.map", "k 1\n")
    time.sleep(4)
    assert (a.read("v.map"), len(revisions(a))) == ("k 0\n", 1)

    # That holds no renewal back, and neither does a new mode of the old certificate.
    renewed = certificate("a")
    pair.active.ask(f"set ssl cert /mnt/etc/certs/a.pem <<\n{renewed.strip()}\n")
    pair.active.ask("commit ssl cert /mnt/etc/certs/a.pem")
    time.sleep(0.1)
    a.shell("chmod 600 /mnt/etc/certs/a.pem")
    b.write("certs/a.pem", renewed)
    until("the renewal is recorded", lambda: a.read("certs/a.pem") == renewed)
    assert a.read("v.map") == "k 0\n"
    b.write("v.map", "k 0\n")
    pair.active.buoy("reload")
    all_serve(pair, "0 0")

    # The commands are older than the writes that were committed before, which are no edits.
    for value in 2, 3, 4:
        pair.active.ask(f"add map /mnt/etc/v.map k{value} {value}")
    for value, writer in (2, a), (3, b), (4, b):
        writer.write("v.map", writer.read("v.map") + f"k{value} {value}\n")
        until("it is recorded", lambda: a.read("v.map") == b.read("v.map"))


def test_commits_of_a_partition_are_merged_or_shown(start):
    pair = start(site())
    a, b = pair.nodes
    isolate(pair, a)
    a.write("haproxy.cfg", config(1))
    a.buoy("apply")
    assert "Nothing differs" in b.buoy("apply")
    b.write("v.map", "k 1\n")
    b.buoy("reload")
    heal(pair, a)
    all_serve(pair, "1 1")
    assert "Conflicts" not in a.buoy("crm", "status")

    isolate(pair, a)
    for version, node in (2, a), (3, b):
        node.write("haproxy.cfg", config(version))
        node.buoy("apply")
    heal(pair, a)
    all_serve(pair, "3 1")
    until(lambda: b.buoy("revisions"), lambda: "No conflicts" not in b.buoy("crm", "cluster", "conflicts"))
    lost = b.buoy("crm", "cluster", "conflicts")
    assert "/mnt/etc/haproxy.cfg (revision" in lost and f"on {a.name}" in lost
    assert not b.attempt(f"buoy diff --revision {revisions(b)[-1]['number']}")[0]
    b.buoy("crm", "cluster", "conflicts", "dismiss", "all")
    until("it is gone", lambda: "Conflicts" not in a.buoy("crm", "status"))


def test_way_back_needs_no_room_and_no_other_node(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    a.write("haproxy.cfg", config(1))
    a.buoy("apply")
    for node in pair.nodes:
        sh(f"mount -o remount,size=8m {node.mnt}/state; cat /dev/zero >{node.mnt}/state/full 2>/dev/null || true")
    a.write("v.map", "k 1\n")
    assert "No space left" in a.refusal("reload")
    a.buoy("apply", "--undo")
    all_serve(pair, "0 0")

    # A full standby blocks no renewal, and catches up by itself.
    (a.mnt / "state/full").unlink()
    a.buoy("reload")
    assert (served(a), served(b)) == ("0 1", "0 0")
    until("it is named", lambda: f"{b.name} could not install" in complaint(a))
    (b.mnt / "state/full").unlink()
    all_serve(pair, "0 1")


def test_node_without_its_store_gets_the_revision_and_not_its_disk(start):
    pair = start(site())

    # A commit ends when both nodes have it. Until the standby has one, its next start would be a first one.
    pair.active.buoy("apply")
    a, b = pair.active, pair.crash(pair.passive)
    b.write("haproxy.cfg", config(7))
    sh(f"rm -r {b.mnt}/state/files {b.mnt}/state/journal")
    pair.revive(b)
    all_serve(pair, "0 0")
    until("the edit is named", lambda: f"{b.name} has not committed" in complaint(a))
    b.write("v.map", "k 1\n")
    assert "haproxy.cfg is skipped" in b.attempt("buoy reload")[1]
    all_serve(pair, "0 1")


def test_backend_that_no_frontend_uses_may_lose_its_server(start):
    idle = f"backend idle\n  server a {HERE}:7001 check inter 200\n"
    pair = start(site(config(0) + idle))
    pair.active.write("haproxy.cfg", config(1) + idle.replace(":7001", ":7999"))
    pair.active.buoy("reload")
    all_serve(pair, "1 0")


def test_refused_edit_blocks_no_restart(start):
    pair = start(site())
    pair.passive.write("haproxy.cfg", config(1, ":7001", ":7999"))
    pair.passive.refusal("reload")
    pair.active.buoy("crm", "resource", "restart", "haproxy")
    pair.settle()
    all_serve(pair, "0 0")


def test_reload_just_after_the_start_of_the_daemon_commits(start):
    pair = start(site())
    pair.active.write("haproxy.cfg", config(1))
    pair.active.buoy("reload")
    node = pair.crash(pair.passive)
    node.write("v.map", "k 1\n")
    until("the loss is noticed", lambda: pair.members(pair.active) == 1)
    node.power_on()
    node.start_daemon()
    node.buoy("reload")
    all_serve(pair, "1 1")


def test_other_conffile_reaches_the_passive_node(start):
    pair = start(site() | {"other.cfg": config(1)})
    pair.active.buoy("crm", "resource", "param", "haproxy", "set", "conffile", "/mnt/etc/other.cfg")
    until("it serves", lambda: get(8080, "/version")[1] == "1 0")
    time.sleep(5)
    until(lambda: complaint(pair.active), lambda: not complaint(pair.active))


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


def test_renewal_that_lost_in_a_failed_merge_can_be_applied_again(start):
    text = config(0, "frontend f\n", "frontend f\n  acl known path -f /mnt/etc/paths\n")
    text = text.replace("/mnt/etc/certs", OUTSIDE)
    pair = start(site(text) | {"paths": "/a\n", OUTSIDE: certificate("a")})
    a, b = pair.active, pair.passive
    a.buoy("apply")
    isolate(pair, a)
    b.write("paths", "/a(\n")
    b.write(OUTSIDE, renewed := certificate("a"))
    a.write("haproxy.cfg", text.replace("known path", "known path_reg"))
    for node in a, b:
        node.buoy("reload")
    heal(pair, a)
    until("a conflict", lambda: "No conflicts" not in b.buoy("crm", "cluster", "conflicts"))
    until("its disk follows", lambda: b.read("paths") == "/a\n")
    b.buoy("apply", "--yes")
    assert get(8443, tls=True)[2] == shown(renewed)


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
