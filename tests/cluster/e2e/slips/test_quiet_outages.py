"""Outages that no health check shows, and their healthy twins. The status and the apply have no probe here."""
import contextlib

import pytest

from lab.manual.pages import blocks
from lab.manual.site import FLOATING, SERVERS
from lab.slips import setups
from lab.slips.authority import DOMAIN, issue
from lab.slips.scene import Scene
from lab.slips.setups import PEM, WEB
from lab.stack import HAPROXY_CFG
from lab.system import require, until

DROP = """add table inet slip
add chain inet slip input {{ type filter hook input priority 0; }}
add rule inet slip input {} drop
"""


def test_backend_without_servers_is_critical():
    with contextlib.closing(Scene()) as scene:
        active, _ = setups.web(scene)
        scene.edit(active, f"  server first {SERVERS[0]}:8080 check\n", "")
        active.shell("buoy apply --force")
        require(30, lambda: all(s.code == 2 and "Backend servers has no server" in s.text for s in scene.statuses()),
                "all nodes name the backend", 1)
        assert scene.statuses()[0].active == [active.name]


def test_apply_names_the_name_that_loses_its_certificate():
    with contextlib.closing(Scene()) as scene:
        active, _ = setups.web(scene)
        active.write(PEM, issue(60), 0o600)
        assert "certificate" not in active.attempt("buoy apply")[1]
        active.write(PEM, issue(name="other.test"), 0o600)
        for command, status in ("buoy reload", 1), ("buoy apply --yes", 1), ("buoy apply --force", 0):
            code, output = active.attempt(command)
            assert code == status and f"{DOMAIN} loses its certificate" in output, output


def test_refused_certificate_of_a_new_name_is_named_once_it_is_used():
    other = "/etc/haproxy/other.pem"

    def is_named():
        scene.client.run("bash", "-c", f"curl -ksm9 --noproxy '*' --resolve other.test:443:{FLOATING} "
                                       "https://other.test || true")
        return all(s.code == 1 and f"Clients refuse the certificate {other}" in s.text for s in scene.statuses())

    with contextlib.closing(Scene()) as scene:
        active, _ = setups.web(scene)
        active.write(other, issue(name="other.test", purpose="clientAuth"), 0o600)
        scene.edit(active, f"crt {PEM}", f"crt {PEM} crt {other}")
        assert "a client refuses" in active.shell("buoy apply --yes 2>&1")
        scene.await_ok()
        assert not until(4, lambda: not all(status.says_ok for status in scene.statuses()), 1)
        require(30, is_named, "all nodes name the certificate", 1)
        scene.reboot(*scene.nodes)
        active, _ = scene.await_service()
        require(30, is_named, "all nodes name it after a reboot", 1)
        active.write(other, issue(name="other.test"), 0o600)
        active.shell("buoy apply")
        scene.await_ok()


@pytest.mark.parametrize("interval, last_line", [("4s", "Backend new has no server"), ("60s", "UNKNOWN")])
def test_apply_of_a_silent_server_does_not_end_with_ok(interval, last_line):
    with contextlib.closing(Scene()) as scene:
        active, _ = setups.web(scene)
        for node in scene.nodes:
            node.shell("nft -f -", text=DROP.format("tcp sport 8008-8009"))
        backend = f"backend new\n  server silent {SERVERS[0]}:8008 check inter {interval}\n"
        active.write(HAPROXY_CFG, WEB + "  use_backend new if { path /new }\n" + backend)
        said = active.shell("buoy apply")
        assert last_line in said.splitlines()[-1], said
        said = active.shell(f"sed -i s/:8008/:8009/ {HAPROXY_CFG}; buoy apply")
        assert said.splitlines()[-1].startswith("UNKNOWN") or "Backend new has no server" in said.splitlines()[-1], said
        said = active.shell(f"sed -i s/:8009/:8080/ {HAPROXY_CFG}; buoy apply")
        assert said.splitlines()[-1].startswith("OK"), said


def test_reloads_each_second_hide_no_refused_clients():
    def is_refused():
        return ":443 not-accepted" in passive.attempt("buoy status")[1]

    with contextlib.closing(Scene()) as scene:
        active, passive = setups.web(scene)
        active.shell("setsid sh -c 'until [ -e /run/enough ]; do kill -USR2 $(cat /run/haproxy.pid); sleep 0.2; done' "
                     ">/dev/null 2>&1 </dev/null &")
        assert not until(8, is_refused, 1)
        active.shell("nft -f -", text=DROP.format(f"ip daddr {FLOATING} tcp dport 443"))
        require(20, is_refused, "the status names the port", 1)
        active.shell("touch /run/enough")


def test_scan_for_challenges_raises_no_alarm():
    def scan_raises_alarm():
        assert scene.client.run("curl", "-sm9", "--noproxy", "*", "-w%{http_code}",
                                f"http://{FLOATING}/.well-known/acme-challenge/a.php") == "404"
        return not all(status.says_ok for status in scene.statuses())

    with contextlib.closing(Scene()) as scene:
        setups.web(scene, WEB + "\n".join([*blocks("With certbot")[0], ""]))
        assert not until(12, scan_raises_alarm, 1)
