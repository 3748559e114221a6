"""What becomes of the cluster's keys when a node is removed."""
import re

from lab.manual.pages import await_status
from lab.manual.shop import PEM, fails_over, open_shop, page
from lab.manual.site import INSTALL, boot, invite, on, wait
from lab.stack import AUTHKEY, COROSYNC_CONF
from lab.system import certificate, require

AS_IN_THE_MANUAL, DRAFT = True, "/etc/haproxy/certs/draft.pem"


def key(node):
    return node.file(AUTHKEY).read_bytes()


def await_new_key(nodes, old):
    require(30, lambda: len(keys := {key(node) for node in nodes}) == 1 and old not in keys, "all have one new key")


def copies(node, pem):
    """The files that have this private key."""
    line = re.search(r"PRIVATE KEY-----\n.*\n(.*)", pem)[1]
    return node.attempt(f"grep -rlsF -D skip -e '{line}' /etc /var/lib/buoy /var/lib/corosync /var/log /run")[1].split()


def three_nodes(site):
    first, _ = open_shop(site)
    third, = site.add(1)
    on(third, INSTALL)
    invite(first, "buoy invite", third)
    await_status(first, "lb1, lb2, lb3 online")
    return site.nodes


def test_removed_node_loses_the_keys(site):
    first, second, third = three_nodes(site)
    earlier, old = first.file(PEM).read_text(), key(first)
    first.write(PEM, renewed := certificate("shop"), 0o600)
    on(first, "buoy apply", "buoy move lb3")
    third.write(DRAFT, draft := certificate("draft"), 0o600)
    assert copies(third, earlier) and PEM in copies(third, renewed)
    with site.load():
        print(said := on(first, "buoy node remove lb3 2>&1"))
        assert re.findall("lb3: deleted (.*)", said) == [AUTHKEY, PEM]
        assert re.findall("lb3: kept (.*?):", said) == [DRAFT] and "WARNING" not in said
        assert key(first) != old
        await_new_key([first, second], old)
        wait(third, "systemctl is-active buoy | grep -x inactive")
        assert (copies(third, earlier), copies(third, renewed), copies(third, draft)) == ([], [], [DRAFT])
        on(third, "! find /etc/corosync /var/lib/buoy -name 'authkey*' -size +0 | grep .")
        await_status(third, "This node was removed")

        on(second, "systemctl restart buoy")
        await_status(first)
        invite(first, "buoy invite", third)
        await_status(first, "lb1, lb2, lb3 online")
    on(first, "buoy move lb3")
    assert site.settle() is third and page(site) == "open"


def test_new_key_waits_for_an_offline_node(site):
    first, second, third = three_nodes(site)
    old = key(first)
    second.shut_down()
    third.shut_down()
    site.nodes.remove(third)
    await_status(first, "lb3")
    print(first.attempt("buoy node remove --force lb3", 200)[1])
    on(first, "test -s /var/lib/buoy/authkey.next")
    assert key(first) == old

    boot(second)
    wait(first, "crm_mon -1 | grep 'Online.*lb2'")
    on(first, f"crm cluster copy {COROSYNC_CONF} lb2 && crm corosync reload")
    await_new_key([first, second], old)
    boot(third)
    wait(third, "systemctl is-active buoy && crm_mon -1 | grep 'OFFLINE.*lb1 lb2'")
    third.cut_power()
    fails_over(site)


def test_new_key_without_a_node_list(site):
    site.with_example()
    active = site.settle()
    other, old = site.nodes[2 - active.number], key(active)
    with site.load():
        print(on(active, f"buoy node remove {other.name} 2>&1"))
    assert key(active) != old and not other.file(AUTHKEY).exists()
