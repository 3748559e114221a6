"""Clusters that look odd, and have nothing wrong."""
import contextlib

from lab.manual.site import FLOATING
from lab.network import Host
from lab.slips import setups
from lab.slips.authority import DAY, issue
from lab.slips.judge import healthy
from lab.slips.scene import AS_READER
from lab.slips.setups import PEM, SECOND, URL, WEB
from lab.system import WORK, certificate

ONLY_FLOATING = WEB.replace("bind :", f"bind {FLOATING}:")


def idle(scene):
    setups.start_web(scene)
    if scene.has_probes:
        scene.nodes[0].shell("buoy status --wait", 90)
        scene.add_probe(URL)
    scene.after_verdict = lambda: scene.clients.visit(URL)


def add_scanner(scene):
    def scan():
        for port, data in (443, b""), (443, b"GET / HTTP/1.0\r\n\r\n"), (23, b""), (8443, b""):
            with contextlib.suppress(OSError), scanner.socket(FLOATING) as connection:
                connection.settimeout(1)
                connection.connect((FLOATING, port))
                connection.sendall(data)
        # This one does not trust the certificate, and ends its handshake with an alert.
        scanner.run("curl", "-sm2", "--noproxy", "*", "--cacert", stranger, URL, check=False)

    (stranger := WORK / "stranger.pem").write_text(certificate("stranger"))
    scene.switches[0].plug(scanner := Host("scanner"), "eth0", "192.168.4.29/27")
    scene.disturb = scan


@healthy
def test_idle(scene):
    idle(scene)


@healthy
def test_only_scanners(scene):
    idle(scene)
    add_scanner(scene)


@healthy
def test_scanners_beside_clients(scene):
    setups.web(scene)
    add_scanner(scene)


@healthy
def test_reload_each_second(scene):
    active, _ = setups.web(scene, WEB + "  bind :80\n")
    scene.clients.visit(f"http://{FLOATING}:80")
    scene.await_service()
    # The reloads do not wait for the judge, whose looks take seconds on a busy machine.
    active.shell("setsid -f sh -c 'until [ -e enough ]; do buoy reload || touch failed; sleep 0.3; done' >/dev/null")
    scene.after_verdict = lambda: active.shell("touch enough; test ! -e failed")


@healthy
def test_unused_expired_certificate(scene):
    """The balancer has loaded it, but no client asks for its name."""
    scene.add()
    scene.write("/etc/haproxy/former.pem", issue(100 * DAY, -10 * DAY, "former.test"), 0o600)
    setups.start_web(scene, WEB.replace(PEM, f"{PEM} crt /etc/haproxy/former.pem"))
    scene.clients.visit(URL)


@healthy
def test_six_day_certificate(scene):
    setups.start_web(scene, pem=issue(2 * DAY, 4 * DAY))
    scene.clients.visit(URL)


@healthy
def test_address_is_only_a_gateway(scene):
    setups.start_web(scene, ONLY_FLOATING, options=f"--server-gateway {SECOND}")
    scene.clients.visit(URL)


@healthy
def test_address_is_only_a_return_address(scene):
    active, _ = setups.routed(scene)
    scene.edit(active, "bind :", f"bind {setups.ROUTED}:")
    active.shell("buoy apply && buoy scale out 10.9.8.1 10.9.8.2")


@healthy
def test_third_node_is_banned(scene):
    scene.add(3)
    active, _, third = setups.web(scene)
    setups.configure(active, f"location only-votes address -inf: {third.name}")


@healthy
def test_reader_asks_for_the_status(scene):
    setups.web(scene)
    scene.status_command = f"{AS_READER}buoy status"


@healthy
def test_access_control_is_on(scene):
    active, _ = setups.web(scene)
    setups.configure(active, "property enable-acl=true")
