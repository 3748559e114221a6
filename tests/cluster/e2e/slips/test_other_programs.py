"""Slips with a service that is not Buoy's balancer, and with the programs and machines around the cluster."""
from lab.manual.site import FLOATING
from lab.slips import setups
from lab.slips.judge import looming, slip
from lab.slips.setups import NGINX, NGINX_CONF, WEB
from lab.stack import Stack
from lab.system import WORK

PLAIN = f"http://{FLOATING}:80"


def with_an_unknown_check(scene):
    """Neither the name nor the arguments of the check's program say what it is for."""
    setups.start_nginx(*scene.add())
    for node in scene.nodes:
        node.shell("cp /usr/bin/cat /usr/local/bin/inspect; ln -s /run/nginx.pid /etc/subject")
    setups.from_keepalived(scene, "/usr/local/bin/inspect /etc/subject", weight=5)
    scene.clients.visit(PLAIN)
    return scene.await_ok()


def end_all_sessions(scene):
    scene.servers.run("birdc", "-s", WORK / "bird.ctl", 'disable "bgp*"')


@slip
def test_nginx_is_stopped_in_its_group(scene):
    active, _ = setups.nginx_group(scene)
    scene.attempt(active, "crm --wait resource stop nginx")


@slip
def test_nginx_starts_on_no_node(scene):
    active, _ = setups.nginx_group(scene)
    active.shell("crm --wait resource stop nginx")
    scene.write(NGINX_CONF, NGINX.replace("listen", "lisen"))
    scene.attempt(active, "crm --wait resource start nginx")


@slip
def test_unknown_check_fails_on_the_standby(scene):
    _, passive = with_an_unknown_check(scene)
    passive.shell("systemctl stop nginx")


@slip
def test_unknown_check_fails_everywhere(scene):
    for node in reversed(with_an_unknown_check(scene)):
        node.shell("systemctl stop nginx")


@slip
def test_database_has_no_primary(scene):
    first, second = scene.add()
    for node, role in (first, ""), (second, f"--replicaof {scene.addresses[first]} 6379"):
        node.enable("redis", f"exec redis-server --protected-mode no --logfile /run/redis.log {role}")
    scene.write("/etc/keepalived/role", "#!/bin/sh\nredis-cli role | grep -qx master\n", 0o755)
    setups.from_keepalived(scene, "/etc/keepalived/role", weight=-10)
    scene.clients.visit(f"redis://{FLOATING}:6379")
    for node in reversed(scene.await_service()):
        node.shell("systemctl stop redis")


@looming
def test_keepalived_starts_again(scene):
    setups.start_nginx(*scene.add())
    setups.from_keepalived(scene, "/usr/bin/pgrep -x nginx")
    scene.clients.visit(PLAIN)
    active, passive = scene.await_ok()
    active.shell(f"crm --wait resource move address {passive.name}")
    scene.await_ok()
    for node in scene.nodes:
        node.enable("keepalived", "exec keepalived -nlP")


@slip
def test_nginx_takes_the_port_of_the_standby(scene):
    _, passive = setups.web(scene, WEB + "  bind :80\n")
    passive.shell("systemctl stop buoy")
    setups.start_nginx(passive)
    passive.units.reverse()
    scene.reboot(passive)
    Stack().await_members(scene.nodes)


@slip
def test_no_bgp_session(scene):
    setups.routed(scene)
    end_all_sessions(scene)


@slip
def test_all_active_without_a_bgp_session(scene):
    setups.routed(scene)[0].shell("buoy scale out")
    scene.await_ok()
    end_all_sessions(scene)


@slip
def test_witness_is_lost(scene):
    setups.web(scene)
    setups.add_witness(scene).cut_power()


@slip
def test_required_witness_is_lost(scene):
    active, _ = setups.web(scene)
    witness = setups.add_witness(scene)
    setups.configure(active, "property quorum-witness-lost=stop")
    witness.cut_power()


@slip
def test_standby_loses_the_witness(scene):
    _, passive = setups.web(scene)
    setups.add_witness(scene).rules("input", f"ip saddr {scene.addresses[passive]} drop")
