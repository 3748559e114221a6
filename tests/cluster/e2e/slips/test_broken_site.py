"""The site of docs/web-site.md with its probe, broken for all clients in 15 ways that were listed before a try."""
import contextlib

import pytest

from lab.manual.pages import site_file
from lab.manual.site import FLOATING
from lab.slips import setups
from lab.slips.authority import DOMAIN, root
from lab.slips.scene import Scene, is_stopped
from lab.stack import HAPROXY_CFG
from lab.system import now, require, until

SITE = site_file().replace("-i www.example.com", f"-i www.example.com {DOMAIN}")
RULE, NODES = "http-request del-header Forwarded", f"192.168.4.11, 192.168.4.12, {FLOATING}"
EDITS = {
    "PROXY header demanded": ("site.pem", "site.pem accept-proxy"),
    "client certificate demanded": ("site.pem", "site.pem verify required ca-file /etc/ssl/certs/lab.pem"),
    "TLS to plain servers": ("8080 check", "8080 check ssl verify none"),
    "weight 0": ("8080 check", "8080 check weight 0"),
    "backend for a mistyped host": ("default_backend web", "use_backend web if { hdr(host) ww.test }"),
    "login demanded": (RULE, "http-request auth"),
}


def force(rule):
    return [f"sed -i 's/{old}/{new}/' {HAPROXY_CFG} && buoy apply --force"
            for old, new in ((RULE, rule), (rule, RULE))]


def runtime(*commands):
    return [f"echo '{command}' | socat - /run/haproxy/admin.sock" for command in commands]


def servers(*settings):
    return runtime(*(";".join(f"set server web/web{n} {each.format(n)}" for n in (1, 2)) for each in settings))


def firewall(hook, rule):
    return (f"nft 'add table ip slip; add chain ip slip c {{ type filter hook {hook} priority 0; }}; "
            f"add rule ip slip c {rule}'", "nft delete table ip slip")


# Each has the command that breaks the site on the active node, and the one that repairs it.
COMMANDS = {
    "runtime": {
        "servers drained": servers("state drain", "state ready"),
        "servers at another port": servers("addr 192.168.4.2{} port 8008", "addr 192.168.4.2{} port 8080"),
        "frontend disabled": runtime("disable frontend https", "enable frontend https"),
    },
    "firewall": {
        "only the nodes let in": firewall("input", f"tcp dport 443 ip saddr != {{ {NODES} }} drop"),
        "large packets lost": firewall("output", "oif != lo tcp sport 443 meta length gt 400 drop"),
        # A health check is shorter than any forwarded request. If it hung too, the floating IP would move.
        "servers accept and hang": firewall("output", "tcp dport 8080 meta length gt 138 drop"),
    },
    "cluster": {
        "forced change that denies responses": force("http-response deny"),
        "balancer stopped": ("crm resource stop haproxy", "crm resource start haproxy"),
        "floating IP mistyped": [f"crm resource param address set ip {ip}" for ip in (setups.SECOND, FLOATING)],
    },
}


@pytest.fixture
def scene():
    with contextlib.closing(Scene()) as made:
        made.add()
        made.write("/etc/ssl/certs/lab.pem", root().read_text())
        setups.web(made, SITE)[0].shell(f"buoy probe add https://{DOMAIN}/")
        yield made


def test_apply_that_breaks_the_tutorial_goes_back(scene):
    for name, edit in EDITS.items():
        scene.edit(scene.nodes[0], *edit)
        code, output = scene.nodes[0].attempt("buoy apply --yes")
        assert code == 1 and is_stopped(output) and scene.is_served_within(10), f"{name}: {output}"
        scene.nodes[0].write(HAPROXY_CFG, SITE)


@pytest.mark.parametrize("kind", COMMANDS)
def test_broken_tutorial_is_not_ok(scene, kind, record_property):
    def is_noticed():
        return not any(s.says_ok or ": clients are served" in s.first_line for s in scene.statuses())

    for name, (harm, repair) in COMMANDS[kind].items():
        active = scene.await_ok()[0]
        active.shell(harm)
        deadline = now() + 30
        require(15, scene.clients.failing, f"{name}: clients fail")
        assert until(deadline - now(), is_noticed, 1), name
        assert not until(deadline - now(), lambda: scene.clients.failing() and scene.statuses()[0].says_ok, 3), name
        record_property("figures", f"{name}: {scene.statuses()[0].first_line}")
        active.shell(repair)
