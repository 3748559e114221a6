"""Slips with the site's certificate."""
from lab.manual.site import FLOATING, SERVERS
from lab.slips import setups
from lab.slips.advice import Knowledge
from lab.slips.authority import DAY, DOMAIN, issue
from lab.slips.judge import looming, slip
from lab.slips.setups import PEM, URL, WEB
from lab.system import require

# Nothing listens at this directory's port.
ACME = WEB.replace("global\n", "global\n  expose-experimental-directives\n").replace(f" crt {PEM}", "") + f"""\
  ssl-f-use crt {PEM} acme authority domains {DOMAIN}
  bind :80
acme authority
  directory https://{SERVERS[0]}:14000/directory
  account-key /etc/haproxy/account.key
  map virt@challenges
frontend challenges
  bind :81
  http-request return content-type text/plain lf-string %[path,map(virt@challenges)]
"""


@slip
def test_certificate_expires(scene):
    active, _ = setups.web(scene)
    scene.write(PEM, issue(90 * DAY, 8), 0o600)
    active.shell("buoy reload")
    require(60, scene.clients.failing, "clients refuse the certificate")


@slip
def test_expired_certificate_is_applied(scene):
    active, _ = setups.web(scene)
    active.write(PEM, issue(90 * DAY, -DAY), 0o600)
    scene.attempt(active, "buoy apply")


@looming
def test_certificate_is_near_its_end(scene):
    setups.start_web(scene, pem=issue(88 * DAY, 2 * DAY))
    scene.clients.visit(URL)
    scene.await_service()


@looming
def test_renewal_fails(scene):
    setups.start_web(scene, ACME, issue(70 * DAY, 20 * DAY))
    scene.clients.visit(URL)
    scene.await_service()


@slip
def test_renewal_has_failed_until_the_end(scene):
    """No client has ever been served with TLS, and the port without it still responds."""
    setups.start_web(scene, ACME, issue(90 * DAY, -DAY))
    scene.clients.visit(f"http://{FLOATING}:80")
    scene.await_service()
    scene.clients.visit(URL)


@slip
def test_only_the_standby_is_renewed(scene):
    _, passive = setups.web(scene)
    passive.write(PEM, issue(60), 0o600)
    scene.knowledge = Knowledge(passive.name)


@slip
def test_certificate_is_a_link(scene):
    active, _ = setups.web(scene)
    active.write("/etc/letsencrypt/live/site.pem", issue(60), 0o600)
    active.shell(f"ln -sf /etc/letsencrypt/live/site.pem {PEM}")


@slip
def test_certificate_is_deleted(scene):
    for node in setups.web(scene):
        node.shell(f"rm {PEM}")
    scene.knowledge = Knowledge(right_files=None)


@slip
def test_certificate_lacks_its_key(scene):
    active, passive = setups.web(scene)
    active.write(PEM, issue().partition("-----BEGIN PRIVATE")[0], 0o600)
    scene.attempt(active, "buoy apply")
    scene.knowledge = Knowledge(passive.name)


@slip
def test_damaged_chain_is_applied(scene):
    active, passive = setups.web(scene)
    active.write(PEM, issue() + "-----BEGIN CERTIFICATE-----\nMIIB\n", 0o600)
    assert not scene.attempt(active, "buoy apply")
    assert not scene.attempt(active, "buoy reload")
    scene.knowledge = Knowledge(passive.name)
