"""A revision starts although a name in it no longer resolves."""
from lab.daily import CLIENT, Site
from lab.stack import HAPROXY_CFG, statistics
from lab.system import require

NAMES = f"127.0.0.1 localhost\n{CLIENT} old.test\n"
JAIL = "global\n  chroot /var/lib/haproxy\n"


def test_server_whose_name_has_gone_is_named_and_looked_up_again():
    site = Site()
    first, second = site.nodes
    for node in site.nodes:
        node.write("/etc/nsswitch.conf", "hosts: files\n")
        node.write("/etc/hosts", NAMES)
        node.shell("mkdir -p /var/lib/haproxy")
    first.shell(f"cat >>{HAPROXY_CFG} && buoy apply --yes",
                text=f"{JAIL}backend web\n  log old.test:514 local0\n  server old old.test:8081\n")

    for node in site.nodes:
        node.write("/etc/hosts", "127.0.0.1 localhost\n")
        node.shell("sync")
    for node in site.nodes:
        node.cut_power()
    for node in site.nodes:
        node.power_on()
    site.await_page("former")
    require(30, lambda: "old.test (server web/old)" in second.attempt("buoy status")[1], "the status names it")
    assert statistics(first)["web", "old"]["status"].startswith("MAINT")

    first.write("/etc/hosts", NAMES)
    require(15, lambda: statistics(first)["web", "old"]["status"] == "no check", "it has its address")
