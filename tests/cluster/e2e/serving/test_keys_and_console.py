"""What is left of a deleted balancer, and the console behind the site's frontend."""
import re
import time

from lab.daily import ADDRESS, CLIENT, PAGE, RESOURCES, Site
from lab.manual.pages import site_file
from lab.stack import HAPROXY_CFG, Stack
from lab.system import REPOSITORY, certificate, require

PEM = "/etc/haproxy/site.pem"
# Longer than the daemons wait before they take a balancer for deleted.
GRACE = 13


def serve_with_two_keys(site):
    """Returns a line of each key."""
    pems = [certificate("old"), certificate("new")]
    site.nodes[0].write(HAPROXY_CFG, f"{PAGE}  bind :443 ssl crt {PEM}\n")
    for pem in pems:
        site.nodes[0].write(PEM, pem, 0o600)
        site.nodes[0].shell("buoy apply --yes")
    return [pem.split("PRIVATE KEY-----\n")[1].splitlines()[1] for pem in pems]


def copies(node, lines):
    return node.attempt("grep -rlF " + "".join(f"-e '{line}' " for line in lines) + "/var/lib/buoy")[1].split()


def revisions(node):
    return re.findall(r"(?m)^(\d+) ", node.attempt("buoy revisions")[1])


def test_deleted_balancer_leaves_no_key():
    site = Site()
    first, second = site.nodes
    lines = serve_with_two_keys(site)
    second.write(PEM, edit := certificate("edit"), 0o600)
    lines.append(edit.split("PRIVATE KEY-----\n")[1].splitlines()[1])
    first.shell("buoy apply --force")
    assert copies(first, lines) and copies(second, lines[2:])

    # A node that is away must follow when it returns.
    second.shell("systemctl stop buoy")
    first.shell("crm -w resource stop haproxy && crm -w configure delete haproxy")
    require(30, lambda: not copies(first, lines), "lb1 has no key")
    second.shell("systemctl start buoy")
    Stack().await_members(site.nodes)
    require(40, lambda: not copies(second, lines), "lb2 has no key")

    first.shell("crm configure load update -", text=RESOURCES)
    site.await_ok()
    require(20, lambda: revisions(second) == ["1"], "the new balancer has no history")
    first.shell(f"sed -i s/former/later/ {HAPROXY_CFG} && buoy apply --yes && buoy apply --undo")
    site.await_page("former")


def test_revisions_outlast_an_empty_cib_and_a_new_name():
    site = Site()
    first, second = site.nodes
    old, _ = serve_with_two_keys(site)
    before = revisions(first)
    first.shell("crm -w resource stop haproxy address && cibadmin --erase --force")
    time.sleep(GRACE)
    first.shell("crm configure", text=RESOURCES)
    site.await_ok()
    assert revisions(first) == before

    first.shell("crm -w resource stop haproxy && crm -w configure rename haproxy web && crm -w resource start web")
    time.sleep(GRACE)
    site.await_ok()
    assert revisions(second) == before and all(copies(node, [old]) for node in site.nodes)
    second.shell(f"buoy apply --yes --revision {before[-2]}")
    assert all(old in node.file(PEM).read_text() for node in site.nodes)


def test_console_behind_the_frontend():
    """The recipe's lines are read from docs/console.md, and added to the file of the web tutorial."""
    page = (REPOSITORY / "docs/console.md").read_text()
    (route, backend), = re.findall(r"    frontend https\n((?:      .*\n)+)(    backend console\n(?:      .*\n)+)", page)
    site = Site()
    first = site.nodes[0]
    site.client.ip("address add 10.7.0.2/24 dev eth0")
    cfg = site_file().replace("  default_backend", route + "  default_backend") + backend
    cfg = re.sub(r"(?m)^  (server web|user|group|chroot).*\n", "", cfg.replace("192.0.2.0/24", CLIENT))
    first.write(HAPROXY_CFG, cfg)
    first.write(PEM, certificate("console.example.com"), 0o600)
    for node in site.nodes:
        node.enable("console", "BUOY_CONSOLE_PASSWORD=word exec buoy console --allow-actions")
    first.shell("buoy apply --force")

    def ask(path, *words, scheme="https"):
        return site.client.run("curl", "-skm5", "--noproxy", "*", "--connect-to", f"::{ADDRESS}:", "-w%{http_code}",
                               f"{scheme}://console.example.com/{path}", *words, check=False)

    require(20, lambda: ask("").endswith("401"), "the console asks for its password")
    assert "lb2" in ask("", "-uany:word") and ask("console.js", "-uany:word").endswith("200")
    assert ask("", scheme="http").endswith("301")
    assert ask("", "-uany:word", "--interface", "10.7.0.2").endswith("403")
    assert ask("node/standby/lb1", "-uany:word", "-XPOST", "-HX-Requested-With: test").endswith("200")
    require(30, lambda: "lb1 is in standby" in ask("state", "-uany:word"), "the console follows the floating IP")
