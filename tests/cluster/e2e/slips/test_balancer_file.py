"""Slips with haproxy.cfg and its `bind` lines."""
import contextlib
import time

from lab.manual.site import FLOATING
from lab.slips import setups
from lab.slips.advice import Knowledge
from lab.slips.judge import slip
from lab.slips.scene import Scene
from lab.slips.setups import SECOND, WEB
from lab.stack import HAPROXY_CFG, Stack
from lab.system import require


def apply_edit(scene, old, new):
    active, _ = setups.web(scene)
    scene.edit(active, old, new)
    # The guards would stop these slips, and the status must also know what gets past them.
    scene.attempt(active, "buoy apply" if scene.has_probes else "buoy apply --force")


def mistype_the_port(scene):
    apply_edit(scene, ":443", ":433")


def bind_a_node_address(scene):
    active, passive = setups.web(scene)
    active.write(HAPROXY_CFG, f"{WEB}listen statistics\n  bind {scene.addresses[active]}:9000\n  stats enable\n")
    if not scene.attempt(active, "buoy apply"):
        scene.knowledge = Knowledge(passive.name)
    return passive


def bind_the_second_address(scene, node):
    node.write(HAPROXY_CFG, f"{WEB}  bind {SECOND}:81\n")
    node.shell("buoy apply")
    scene.await_ok()


def delete_the_second_address(scene, node):
    scene.attempt(node, "crm --wait resource stop address-2 && crm configure delete address-2")


@slip
def test_port_stays_mistyped(scene):
    """The alarm must not wear off while clients keep failing."""
    mistype_the_port(scene)
    time.sleep(60)


@slip
def test_port_is_mistyped(scene):
    mistype_the_port(scene)


@slip
def test_address_has_no_bind_line(scene):
    active, _ = setups.web(scene, WEB.replace("bind :", f"bind {FLOATING}:"))
    if scene.attempt(active, f"buoy scale out {SECOND}"):
        scene.clients.visit(f"https://{SECOND}:443")


@slip
def test_standby_cannot_bind(scene):
    bind_a_node_address(scene)


@slip
def test_rebooted_standby_cannot_bind(scene):
    scene.reboot(bind_a_node_address(scene))
    Stack().await_members(scene.nodes)


@slip
def test_deleted_address_stays_bound(scene):
    active, _ = setups.web(scene)
    setups.configure(active, f"primitive address-2 IPaddr2 params ip={SECOND} op monitor interval=20s",
                     "colocation together inf: address-2 haproxy", "order first Optional: address-2 haproxy")
    bind_the_second_address(scene, active)
    delete_the_second_address(scene, active)


@slip
def test_address_stays_bound_after_scale_in(scene):
    active, _ = setups.web(scene)
    active.shell(f"buoy scale out {SECOND}")
    bind_the_second_address(scene, active)
    active.shell("buoy scale in")
    delete_the_second_address(scene, active)


@slip
def test_undo_after_a_refused_apply(scene):
    setups.start_web(scene, WEB.replace(":443", ":8404"))
    first = scene.nodes[0]
    first.write(HAPROXY_CFG, WEB)
    first.shell("buoy apply")
    scene.clients.visit(setups.URL)
    scene.await_ok()
    scene.edit(first, "maxconn", "maxcon")
    scene.attempt(first, "buoy apply")
    assert not scene.attempt(first, "buoy apply --undo")
    scene.knowledge = Knowledge(scene.nodes[1].name)


@slip
def test_apply_on_the_unedited_node(scene):
    active, passive = setups.web(scene)
    scene.edit(active, "30s", "40s")
    scene.attempt(passive, "buoy apply")


@slip
def test_default_backend_is_deleted(scene):
    apply_edit(scene, "default_backend servers", "")


@slip
def test_bind_line_expects_a_proxy_header(scene):
    apply_edit(scene, ":443", ":443 accept-proxy")


@slip
def test_bind_line_loses_its_tls(scene):
    apply_edit(scene, f"ssl crt {setups.PEM}", "")


def test_http2_clients_that_lose_their_backend_are_noticed():
    """The judge's own clients speak HTTP/1.1."""
    with contextlib.closing(Scene()) as scene:
        setups.start_web(scene)
        require(60, lambda: all(status.says_ok for status in scene.statuses()), "the status is OK", 1)
        active = scene.node(scene.statuses()[0].active[0])
        passive, = (node for node in scene.nodes if node is not active)

        def status_after_request():
            assert passive.shell(f"curl -sk --http2 -o /dev/null -w '%{{http_version}}' {setups.URL}").strip() == "2"
            return active.attempt("buoy status")[1]

        require(30, lambda: ":443 served" in status_after_request(), "the client is counted", 0.3)
        scene.edit(active, "default_backend servers", "")
        active.shell("buoy apply --force")
        require(30, lambda: status_after_request().startswith("CRITICAL"), "the status is CRITICAL", 0.3)
