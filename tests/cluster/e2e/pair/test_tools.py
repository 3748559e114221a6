"""Commits beside what no commit carries: keys and local files that a tool brings, names in DNS, another program."""
import shutil

import pytest

from lab.pair import HERE, get, until
from lab.system import certificate

from .test_files import SITE, all_serve, attempt, complaint, edit, serves, site

MODULE = "global\n  lua-prepend-path /mnt/etc/?.lua\n  lua-load /mnt/etc/main.lua\n"


def reload(node):
    is_done, said = attempt(node, "reload")
    print(f"{node.name}: {said}")
    assert is_done, said
    return said


def test_tool_goes_from_node_to_node(start):
    """As Ansible with serial: 1, which ends at the first failure. Either node may come first."""
    pair, version, lines = start(site(), encrypted=False), 0, ""
    pair.active.buoy("crm", "resource", "meta", "haproxy", "set", "local-files", "own*")
    for order in (pair.active, pair.passive), (pair.passive, pair.active):
        n = order[0].number
        for files, line in (({f"key{n}.pem": certificate("b")}, f"  bind :844{n + 3} ssl crt /mnt/etc/key{n}.pem\n"),
                            ({f"own{n}.lst": "/x\n"}, f"  acl x path -f /mnt/etc/own{n}.lst\n"),
                            ({"main.lua": f"require('m{n}')\n", f"m{n}.lua": "return 1\n"}, "")):
            version, lines = version + 1, lines + line
            for node in order:
                for name, text in files.items():
                    node.write(name, text)
                edit(node, version, lines + MODULE * node.file("main.lua").exists())
                said = reload(node)
                assert ("keeps its previous" in said) == (serves(pair.active) != version), said
            all_serve(pair, version)


def test_name_in_a_deny_rule_outlasts_dns(start):
    def are_denied():
        return all(get(8080, host=node.address)[0] == 403 for node in pair.nodes)

    def set_hosts(text):
        for node in pair.nodes:
            node.write("/etc/hosts", f"127.0.0.1 localhost\n{text}\n")

    files = site()
    files["haproxy.cfg"] = files["haproxy.cfg"].replace(
        "  http-request", "  http-request deny if { src banned.test }\n  http-request")
    pair = start(site())
    set_hosts(f"{HERE} banned.test")
    pair.active.write("haproxy.cfg", files["haproxy.cfg"])
    pair.active.buoy("apply", "--force")
    until("both deny", are_denied)

    set_hosts("")
    assert "could not resolve" in pair.active.refusal("reload") and are_denied()
    for node in pair.active, pair.passive:
        pair.revive(pair.crash(node))
    until("both respond", lambda: all(get(8080, host=node.address) for node in pair.nodes))
    assert are_denied()


def test_undo_leaves_an_own_file_and_what_came_before(start):
    pair = start(site())
    a = pair.active
    edit(a, 1)
    a.buoy("apply")
    a.buoy("crm", "resource", "meta", "haproxy", "set", "local-files", "haproxy.cfg")
    for more in "# one\n", "# two\n":
        a.write("haproxy.cfg", SITE.replace("VERSION", "1") + more)
        reload(a)
    print(a.refusal("apply", "--undo"))
    all_serve(pair, 1)


def test_undo_does_not_claim_to_take_a_new_conffile_back(start):
    pair = start(site())
    for node in pair.nodes:
        node.write("other.cfg", node.read("haproxy.cfg"))
    pair.active.buoy("crm", "-w", "resource", "param", "haproxy", "set", "conffile", "/mnt/etc/other.cfg")
    until("the start is recorded", lambda: "other.cfg" in pair.active.buoy("revisions"))
    assert "Set conffile" in pair.active.refusal("apply", "--undo")


@pytest.mark.skipif(not shutil.which("haproxy"), reason="HAProxy is not installed")
def test_return_from_another_program_begins_with_the_disk(start):
    pair = start(site())
    for node in pair.nodes:
        shutil.copy(shutil.which("haproxy"), node.file("/mnt/other"))
    pair.active.buoy("crm", "-w", "resource", "param", "haproxy", "set", "binpath", "/mnt/other")
    for node in pair.nodes:
        edit(node, 1)
    until("a reload works", lambda: attempt(pair.passive, "crm", "resource", "reload", "haproxy")[0], 10)
    until("HAProxy has the edit", lambda: serves(pair.active) == 1)
    pair.active.buoy("crm", "-w", "resource", "param", "haproxy", "delete", "binpath")
    assert serves(pair.active) == 1, complaint(pair.active)
    all_serve(pair, 1)
    edit(pair.passive, 2)
    reload(pair.passive)
    all_serve(pair, 2)
