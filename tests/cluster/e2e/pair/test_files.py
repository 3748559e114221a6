"""buoy diff and buoy apply, also with crashes, a full disk and files that are valid on one node only."""
import http.client
import itertools
import os
import random
import shutil
import subprocess
import threading
import time

import pytest

from lab.pair import HEAD, VIP, get, until
from lab.system import certificate, sh

# About how long a commit takes.
COMMIT_MS = 400
SITE = HEAD + """frontend f
  bind :8080
  bind :8443 ssl crt /mnt/etc/certs
  http-request return status 200 content-type text/plain lf-string "VERSION %[str(k),map(/mnt/etc/v.map)]"
"""


def site():
    return {"haproxy.cfg": SITE.replace("VERSION", "0"), "v.map": "k 0\n", "certs/a.pem": certificate("a")}


def edit(node, version, more=""):
    node.write("v.map", f"k {version}\n")
    node.write("haproxy.cfg", SITE.replace("VERSION", str(version)) + more)


def serves(node):
    """The version that a node's balancer has loaded; both files must be of it."""
    first, second = get(8080, host=node.address)[1].split()
    return int(first) if first == second else None


def complaint(node):
    return node.buoy("crm", "status").partition("Nodes Differ:")[2].strip()


def all_serve(pair, version):
    until(lambda: f"all serve {version}: {[serves(n) for n in pair.nodes]} {complaint(pair.active)}",
          lambda: all(serves(n) == version and n.read("v.map") == f"k {version}\n" and not complaint(n)
                      for n in pair.nodes))


def attempt(node, *words):
    """Whether the command has succeeded, and both of its outputs."""
    done = subprocess.run(node.inside("buoy", *words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.returncode == 0, done.stdout


def copies(node):
    return [path.read_text() for path in node.mnt.glob("state/**/replaced/**/*") if path.is_file()]


def fails_on(node):
    """Lines that pass the check, and fail at the start of that node's balancer."""
    return f'.if streq("$HAPROXY_LOCALPEER",{node.name})\nlisten more\n  bind :8099 interface missing0\n.endif\n'


def test_differences(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    assert "The files are the same on n1 and n2" in a.buoy("diff")
    b.write("v.map", "k other\n")
    line = f"{b.name} has not committed the changes of /mnt/etc/v.map"
    for node in pair.nodes:
        until("crm status names it", lambda: line in complaint(node))
        assert line in node.buoy("check", check=False)
        labels = f'resource="haproxy",node="{b.name}",kind="unloaded"'
        assert f"buoy_replication_problem{{{labels}}} 1" in node.buoy("metrics")
    assert "-k other\n+k 0\n" in a.refusal("diff")
    assert "-k other\n+k 0\n" in a.buoy("crm", "cluster", "diff", "/mnt/etc/v.map")
    assert (b.read("v.map"), serves(b)) == ("k other\n", 0)
    a.buoy("crm", "cluster", "copy", "/mnt/etc/v.map")
    all_serve(pair, 0)


def test_first_starts_with_other_files_are_reported(start):
    pair = start(site(), before=lambda node: edit(node, node.number))
    a, b = pair.active, pair.passive
    until("crm status names it", lambda: f"/mnt/etc/v.map on {b.name} differs from {a.name}'s" in complaint(a))
    assert f'buoy_file_differs{{resource="haproxy",node="{b.name}",file="/mnt/etc/v.map"}} 1' in a.buoy("metrics")
    b.buoy("apply")
    all_serve(pair, b.number)


def test_apply_and_undo(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    held = http.client.HTTPConnection(VIP, 8080, timeout=3)
    held.connect()
    edit(b, 1)
    b.write("certs/b.pem", certificate("a"), 0o600)
    (b.mnt / "etc/certs/a.pem").unlink()
    said = b.buoy("apply")
    assert "-k 0\n+k 1\n" in said and "PRIVATE" not in said, said
    assert serves(a) == 1
    all_serve(pair, 1)
    assert os.listdir(a.mnt / "etc/certs") == ["b.pem"]
    assert (a.mnt / "etc/certs/b.pem").stat().st_mode & 0o777 == 0o600
    held.request("GET", "/")
    assert held.getresponse().read() == b"0 0"
    b.buoy("apply", "--undo")
    all_serve(pair, 0)
    assert all(os.listdir(n.mnt / "etc/certs") == ["a.pem"] for n in pair.nodes)

    pair.crash(b)
    until("the loss is noticed", lambda: pair.members(a) == 1)
    edit(a, 2)
    assert f"{b.name} is offline and gets them when it returns" in a.buoy("apply")
    pair.revive(b)
    all_serve(pair, 2)

    # An apply counts once: a later edit outlives a restart.
    b.write("v.map", "k mine\n")
    pair.revive(pair.crash(b))
    until("the edit is reported", lambda: "v.map" in complaint(a))
    assert b.read("v.map") == "k mine\n"


def test_idle_apply(start):
    """Neither the same content written again nor the repair of the passive node reloads the active one."""
    pair = start(site())
    a, b = pair.active, pair.passive
    edit(a, 1)
    a.buoy("apply")
    all_serve(pair, 1)
    process = a.balancer()
    for node in pair.nodes:
        edit(node, 1)
        assert "nothing was written or reloaded" in node.buoy("apply")
    b.write("v.map", "k other\n")
    a.buoy("apply")
    all_serve(pair, 1)
    assert a.balancer() == process
    assert b.log.read_text().count("wrote /mnt/etc/v.map") == 2


def test_unloaded_edit(start):
    """A reload that fails has read the files too, and must not count."""
    pair = start(site())
    a, b = pair.active, pair.passive
    for node in pair.nodes:
        edit(node, 0, f"listen more\n  bind {b.address}:8099\n")
    a.refusal("reload")
    line = f"{a.name} has not committed the changes of /mnt/etc/haproxy.cfg"
    until("crm status names it", lambda: line in complaint(b))
    assert line in b.buoy("diff")
    assert f'buoy_replication_problem{{resource="haproxy",node="{a.name}",kind="unloaded"}} 1' in b.buoy("metrics")
    for node in pair.nodes:
        edit(node, 1)
    b.buoy("apply")
    all_serve(pair, 1)


@pytest.mark.parametrize("changed", ["there", "elsewhere"])
def test_late_apply(start, changed):
    """The returning node serves the apply, and a later edit stays an edit."""
    pair = start(site())
    a, b = pair.active, pair.crash(pair.passive)
    until("the loss is noticed", lambda: pair.members(a) == 1)
    edit(a, 1)
    a.buoy("apply")
    editor = b if changed == "there" else a
    editor.write("v.map", "k newer\n")
    pair.revive(b)
    until("crm status names it", lambda: f"{editor.name} has not committed" in complaint(a) and serves(b) == 1)
    assert editor.read("v.map") == "k newer\n"
    edit(a, 2)
    a.buoy("apply")
    all_serve(pair, 2)


def test_apply_keeps_what_a_reload_has_brought_since_the_edit(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    edit(b, 1)
    a.write("certs/b.pem", renewed := certificate("renewed"))
    a.buoy("reload")
    b.buoy("apply")
    all_serve(pair, 1)
    assert [node.read("certs/b.pem") for node in pair.nodes] == [renewed] * 2


def test_local_files(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    own = {(node, name): certificate(node.name) for node in pair.nodes for name in ("own.pem", f"own-{node.name}.pem")}
    for (node, name), text in own.items():
        node.write(f"certs/{name}", text)
    a.shell("crm resource meta haproxy set local-files conf.d/local.cfg,certs/own.pem")
    a.shell("crm resource meta haproxy set local-files 'certs/own*'")
    edit(a, 1)
    a.file("certs/a.pem").unlink()
    for words, version, files in (["--force"], 1, 2), (["--undo"], 0, 3):
        a.buoy("apply", *words)
        all_serve(pair, version)
        assert all(node.read(f"certs/{name}") == text for (node, name), text in own.items())
        assert len(os.listdir(b.file("certs"))) == files


def test_links_and_owners(start):
    """An apply and its undo switch a link, carry owners, and remove no file that the applying node still has."""
    pair = start(site() | {"blue": "k 0\n", "green": "k 1\n", "certs/.list": "/x\n"})
    a = pair.active
    for node in pair.nodes:
        sh(f"ln -sf blue {node.mnt}/etc/v.map")
        node.write("haproxy.cfg", SITE.replace("VERSION", "0") + "  acl x path -f /mnt/etc/certs/.list\n")
    a.buoy("reload")
    sh(f"ln -sf green {a.mnt}/etc/v.map")
    a.write("haproxy.cfg", SITE.replace("VERSION", "1"))
    shutil.chown(a.mnt / "etc/certs/a.pem", "daemon", "adm")
    assert "daemon:adm" in a.refusal("diff")
    for words, version, target, owner in ([], 1, "green", "daemon:adm"), (["--undo"], 0, "blue", "root:root"):
        a.buoy("apply", *words)
        all_serve(pair, version)
        for node in pair.nodes:
            key = node.mnt / "etc/certs/a.pem"
            assert (os.readlink(node.mnt / "etc/v.map"), f"{key.owner()}:{key.group()}") == (target, owner)
            assert [node.read(name) for name in ("blue", "green", "certs/.list")] == ["k 0\n", "k 1\n", "/x\n"]


def test_refusals(start):
    """After each, the other node has its files and the active balancer is the same process."""
    pair = start(site())
    a, b = pair.active, pair.passive
    process, names = a.balancer(), sorted(os.listdir(b.mnt / "etc"))

    def refused(words, command=("apply",)):
        began = time.monotonic()
        said = a.refusal(*command)
        print(f"  {time.monotonic() - began:.2f} s: {next((x for x in said.splitlines() if words in x), said)}")
        assert words in said
        assert (a.balancer(), b.read("v.map"), sorted(os.listdir(b.mnt / "etc"))) == (process, "k 0\n", names)

    refused("no earlier version", ("apply", "--undo"))
    edit(a, 1, "nonsense\n")
    refused("unknown keyword '...'")
    edit(a, 1, '.if streq("$HAPROXY_LOCALPEER",%s)\nnonsense\n.endif\n' % b.name)
    refused(f"{b.name}: config : parsing")
    edit(a, 1, "listen more\n  bind :8099\n")
    b.background("python3", "-m", "http.server", "8099", "-d", "/run")
    until("the port is taken", lambda: get(8099, host=b.address))
    refused("Address already in use")
    (a.mnt / "outside").write_text("/x\n")
    refused("is outside", ("crm", "cluster", "copy", "/mnt/outside"))
    a.write("large", ("#" * 1023 + "\n") * 33 * 1024)
    edit(a, 1, "  acl x path -f /mnt/etc/large\n")
    refused("expected at most 10000 files and 32 MiB")
    edit(a, 1)
    for node, part in itertools.product(pair.nodes, ("state", "etc")):
        if (node, part) != (a, "etc"):
            full = node.mnt / part / "certs" / ".full" if part == "etc" else node.mnt / part / "full"
            sh(f"mount -o remount,size=50m {node.mnt / part}; cat /dev/zero >{full} 2>/dev/null || true")
            a.write("v.map", f"k 1\n# {node.name} {part}\n")
            refused("No space left")
            full.unlink()
    # Of several edits the status names only the first.
    a.write("haproxy.cfg", SITE.replace("VERSION", "0"))
    line = f"{a.name} has not committed the changes of /mnt/etc/v.map"
    until(lambda: complaint(b), lambda: line in complaint(b))
    edit(a, 1)
    a.buoy("apply")
    all_serve(pair, 1)


def test_files_outside_are_served_and_not_written(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    (a.mnt / "outside").write_text("/x\n")
    (b.mnt / "etc/certs/.out").symlink_to("/mnt")
    a.write("certs/.out/linked", "/x\n")
    edit(a, 1, "  acl x path -f /mnt/outside -f /mnt/etc/certs/.out/linked\n")
    is_done, said = attempt(a, "apply")
    assert is_done and "leaves its disk alone" in said, said
    all_serve(pair, 1)
    assert not (b.mnt / "outside").exists() and not (b.mnt / "linked").exists()


def test_load_fails(start):
    """On either node. The edit is kept, and no undo leads to it."""
    pair = start(site())
    for version, (editor, failing) in enumerate(itertools.product(pair.nodes, repeat=2), 1):
        edit(editor, version, fails_on(failing))
        assert "all nodes are back on the previous files" in editor.refusal("apply")
        assert ([serves(node) for node in pair.nodes], editor.read("v.map")) == ([0, 0], f"k {version}\n")
        assert "went back by itself" in editor.refusal("apply", "--undo")
        editor.buoy("apply", "--revision", "1")
        all_serve(pair, 0)
        assert f"k {version}\n" in copies(editor)


def test_address_of_one_node(start):
    """It is refused when it is new. Once it is in use, it blocks no other change."""
    pair = start(site())
    a, b = pair.active, pair.passive
    own = f"listen more\n  bind {VIP}:8099\n  bind {a.address}:8099\n"
    edit(a, 1, own)
    assert f"{b.name}: Binding" in a.refusal("apply")
    assert (serves(a), b.read("v.map")) == (0, "k 0\n")
    a.buoy("apply", "--force")
    until("the address is reported", lambda: a.address in str(a.call("membership")["Evidence"][pair.nodes.index(a)]))
    edit(a, 2, own)
    a.buoy("apply")
    assert serves(a) == 2


def test_renewal_beside_a_broken_standby(start):
    """Automation writes a file on all nodes before it applies. An old fault must not take that back."""
    pair = start(site())
    a, b = pair.active, pair.passive
    a.shell("ip link add only0 type bridge")
    own = "listen more\n  bind :8099 interface only0\n"
    edit(a, 1, own)
    a.buoy("apply", "--force")
    for node in b, a:
        node.write("v.map", "k 1\n# renewed\n")
    has_succeeded, said = attempt(a, "apply")
    assert has_succeeded and "renewed" in a.read("v.map") and f"WARNING: the waiting balancer on {b.name}" in said
    for node in b, a:
        edit(node, 2, own)
    has_succeeded, said = attempt(a, "apply")
    assert has_succeeded and serves(a) == 2 and f"WARNING: the waiting balancer on {b.name}" in said


def test_warnings_and_dry_run(start):
    pair = start(site())
    a, b = pair.active, pair.passive
    a.ask("set maxconn frontend f 77")
    a.write("haproxy.cfg", SITE.replace("VERSION", "0").replace(":8443", ":8433")
            + "listen raw\n  mode tcp\n  bind :8099\n  http-request deny\n")
    before = a.balancer(), b.read("haproxy.cfg"), (b.mnt / "etc").stat().st_ctime_ns
    for words in ["apply", "--dry-run"], ["reload"]:
        assert (a.balancer(), b.read("haproxy.cfg"), (b.mnt / "etc").stat().st_ctime_ns) == before
        is_done, said = attempt(a, *words)
        warnings = "".join(line for line in said.splitlines() if line.startswith("WARNING: "))
        assert is_done and all(text in warnings for text in ("http-request", "port 8443", "frontend f 77")), said


def test_files_that_are_too_large_can_be_dropped(start):
    pair = start(site())
    for node in pair.nodes:
        node.write("large", ("#" * 1023 + "\n") * 33 * 1024)
        edit(node, 0, "  acl x path -f /mnt/etc/large\n")
    pair.active.buoy("reload")
    edit(pair.active, 1)
    pair.active.buoy("apply")
    all_serve(pair, 1)


@pytest.mark.parametrize("seed", range(1, 5))
def test_edits_applies_and_undos(start, seed):
    """Clients only get accepted versions, a success brings all nodes to one, and no edit is destroyed."""
    pair, draw = start(site()), random.Random(seed)
    active, accepted, wrong = pair.active, {0}, set()
    for version in range(1, 41):
        node = draw.choice(pair.nodes)
        if draw.random() < 0.4:
            mistake = draw.choice(["", "", "", "nonsense\n", fails_on(draw.choice(pair.nodes))])
            wrong |= {version} if mistake else set()
            edit(node, version, mistake)
            print(f"{node.name}: edit {version} {mistake!r}")
            continue
        options = draw.choice([[], [], [], ["--undo"], ["--undo", "--force"]])
        before, disks = serves(active), {n: int(n.read("v.map").split()[1]) for n in pair.nodes}
        is_done, said = attempt(node, "apply", *options)
        print(node.name, options, said)
        if is_done and not options:
            accepted.add(disks[node])
            all_serve(pair, disks[node])
        elif is_done:
            until("both serve it", lambda: serves(pair.passive) == serves(active))
        else:
            assert serves(active) == before
        assert serves(active) in accepted - wrong
        for n, had in disks.items():
            assert had in accepted or f"k {had}\n" in [n.read("v.map"), *copies(n)]


@pytest.mark.limit(3 * 3600)
def test_crashes(start):
    """Either node loses its power at moments spread over an apply."""
    pair, versions = start(site()), itertools.count(1)
    moments = [i * COMMIT_MS / 5 for i in range(6)]
    for moment, from_active, origin_dies in itertools.product(moments, (True, False), (True, False)):
        origin, version = pair.active if from_active else pair.passive, next(versions)
        victim, before = origin if origin_dies else pair.other(origin), serves(origin)
        edit(origin, version)
        threading.Thread(target=attempt, args=(origin, "apply"), daemon=True).start()
        time.sleep(moment / 1000)
        pair.revive(pair.crash(victim))

        def outcome():
            if all(serves(n) == version and not complaint(n) for n in pair.nodes):
                return "both run the new files"
            return all(serves(n) == before for n in pair.nodes) and "not committed" in complaint(origin) \
                and "both run the previous files"
        result = until(lambda: f"{[serves(n) for n in pair.nodes]} {complaint(pair.active)}", outcome)
        print(f"  {moment:.0f} ms into the apply, from the {'active' if from_active else 'passive'} node,",
              "it crashes:" if origin_dies else "the other crashes:", result, flush=True)
        until("an apply goes through", lambda: subprocess.run(origin.inside("buoy", "apply"),
                                                              capture_output=True).returncode == 0)
        all_serve(pair, version)
        pair.settle()
