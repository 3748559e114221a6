"""Slips in the cluster's configuration, and what an operator forgets to take back."""
from lab.manual.site import FLOATING, SERVERS, wait
from lab.slips import setups
from lab.slips.advice import Knowledge
from lab.slips.judge import slip
from lab.slips.setups import INIT, URL, WEB
from lab.stack import Stack


def correct_a_wrong_address(scene, wrong):
    scene.add()
    setups.web_files(scene, WEB.replace("bind :", f"bind {wrong}:"))
    first = setups.daemons(scene)
    Stack().await_members(scene.nodes)
    assert not scene.attempt(first, f"{INIT} --address {wrong}", 15)
    scene.attempt(first, f"{INIT} --address {FLOATING}", 15)
    scene.clients.visit(URL)


@slip
def test_used_address_is_corrected(scene):
    correct_a_wrong_address(scene, SERVERS[2])


@slip
def test_foreign_address_is_corrected(scene):
    correct_a_wrong_address(scene, "192.168.9.20")


@slip
def test_address_changes_without_its_bind_line(scene):
    setups.start_web(scene, WEB.replace("bind :", f"bind {FLOATING}:"))
    # A new balancer reports its bind lines together with its certificates.
    wait(scene.nodes[0], "buoy metrics | grep ^buoy_certificate_expiry")
    is_changed = scene.attempt(scene.nodes[0], f"crm resource param address set ip {setups.SECOND}")
    scene.clients.visit(f"https://{setups.SECOND}:443" if is_changed else URL)


@slip
def test_node_address_floats(scene):
    first, second = scene.add()
    setups.web_files(scene)
    setups.daemons(scene)
    for node in first, second:
        assert not scene.attempt(first, f"{INIT} --address {scene.addresses[node]}", 30)
    scene.attempt(first, f"{INIT} --address {FLOATING}", 30)
    scene.clients.visit(URL)


@slip
def test_init_runs_again(scene):
    active, _ = setups.web(scene)
    scene.attempt(active, f"{INIT} --address {FLOATING} --kubernetes {SERVERS[1]}")


@slip
def test_commands_without_root(scene):
    active, _ = setups.web(scene)
    for command in "buoy apply", "buoy reload", "buoy drill --yes", "crm node standby", "crm resource stop address":
        scene.attempt(active, f"setpriv --reuid=nobody --regid=nogroup --clear-groups {command}")
    for command in "crm status", "buoy check", "buoy invite --wait 1":
        _, output = active.attempt(f"setpriv --reuid=nobody --regid=nogroup --clear-groups {command}")
        assert "run this as root" in output and "Connection refused" not in output, output


@slip
def test_value_is_mistyped(scene):
    active, _ = setups.web(scene)
    for setting in "early_takeover flase", "reset_delay 3000", "cidr_netmask /27":
        assert not scene.attempt(active, f"crm resource param address set {setting}")
    assert scene.attempt(active, "crm resource param address set reset_delay 2.5s")


@slip
def test_ban_is_forgotten(scene):
    active, _ = setups.web(scene)
    active.shell("crm_resource --move -r address")


@slip
def test_migration_threshold_is_reached(scene):
    active, _ = setups.example(scene)
    active.shell(f"crm resource failcount virtual-ip-resource set {active.name} 2")
    scene.knowledge = Knowledge(active.name, cause_is_gone=True)


@slip
def test_both_nodes_are_in_standby(scene):
    for node in setups.web(scene):
        scene.attempt(node, "crm --wait node standby")


@slip
def test_standby_is_forgotten_at_a_shutdown(scene):
    active, passive = setups.web(scene)
    passive.shell("crm --wait node standby")
    active.shut_down()


@slip
def test_reboot_in_maintenance_mode(scene):
    active, _ = setups.web(scene)
    setups.configure(active, "property maintenance-mode=true")
    scene.reboot(active)
    Stack().await_members(scene.nodes)
