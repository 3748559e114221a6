"""The steps of an ordinary year. Each says what the manual promises its clients."""
import os
import re
from collections.abc import Callable

from ..container import Container
from ..manual.pages import await_status, blocks, follow
from ..manual.site import FLOATING, IDLE, boot, invite, on
from ..stack import COROSYNC_CONF, HAPROXY_CFG
from ..system import LOGS, Failure, each, require
from .pair import Pair, Promise, Runner

NGINX_SITE = "/etc/nginx/conf.d/lab.conf"
# Seconds without service, as counts: after a crash, where a unit must first be started or a monitor run, after a boot.
CRASH, RESTART, COLD_START = 10, 30, 90
UNNOTICED = Promise()
Step = Callable[[Pair], None]


def planned_move(pair: Pair) -> Promise:
    return Promise(RESTART, "none") if pair.runner is Runner.RESOURCE else UNNOTICED


def crash(pair: Pair) -> Promise:
    if pair.runner is Runner.RESOURCE:
        return Promise(RESTART, "none")
    return Promise(CRASH, "protected" if pair.runner is Runner.CLUSTER else "none")


def node_command(pair: Pair) -> str:
    return "crm --wait node" if pair.uses_crm else "buoy node"


def reboot(*nodes: Container) -> None:
    boots = {node.process for node in nodes}
    each(lambda node: node.attempt("systemctl reboot"), nodes)
    require(60, lambda: not boots & {node.process for node in nodes}, "the shutdown ends")
    boot(*nodes)


def stop_and_start(pair: Pair) -> None:
    active, passive = pair.roles()
    with pair.clients("stop and start", planned_move(pair)):
        active.shell("systemctl stop buoy", 60)
        await_status(passive, rf"\AWARNING: clients are served by {passive.name}, but a failover would not work")
        on(active, "systemctl start buoy")
        pair.await_ready()


def reboot_in_turn(pair: Pair) -> None:
    for number, node in enumerate(pair.roles() * 2, 1):
        promise = planned_move(pair)
        if promise == UNNOTICED:
            promise = Promise(keeps="protected") if pair.serves(node) else UNNOTICED
        with pair.clients(f"reboot {number}", promise):
            reboot(node)
            pair.await_ready()


def reboot_both(pair: Pair) -> None:
    with pair.clients("reboot of both", Promise(COLD_START, "none")):
        reboot(*pair.nodes)
        pair.await_ready(COLD_START)


def upgrade_buoy(pair: Pair) -> None:
    pair.make_newer_package()
    with pair.clients("upgrade of Buoy", planned_move(pair)):
        for node in pair.roles():
            pair.install(node)
            pair.await_ready()
            on(node, "cmp /usr/bin/buoy /proc/$(cat /run/buoy/cluster.pid)/exe")


def upgrade_service(pair: Pair) -> None:
    """Its package restarts it. So a node is upgraded while the other one serves, as with the plain stack."""
    for node in reversed(pair.roles()) if pair.service else ():
        with pair.clients(f"upgrade of {pair.service} on {node.name}", Promise(planned_move(pair).outage, "none")):
            on(node, f"{node_command(pair)} standby {node.name}", f"apt install --reinstall {pair.service}")
            if pair.runner is Runner.RESOURCE:
                on(node, f"systemctl stop {pair.service}")
            on(node, f"{node_command(pair)} online {node.name}")
            pair.await_ready()


def upgrade_system(pair: Pair) -> None:
    active, _ = pair.roles()
    with pair.clients("upgrade of libc6 and systemd", UNNOTICED):
        # A check or a monitor must meet one of the moments in which systemd is away.
        each(lambda node: on(node, "apt install --reinstall libc6 systemd",
                             "for i in $(seq 12); do systemctl daemon-reexec; sleep 0.3; done"), pair.nodes)
    if pair.roles()[0] is not active:
        pair.findings["upgrade of libc6 and systemd: needless"] = "the floating IP has moved"


def rotate_logs(pair: Pair) -> None:
    log, active = "/var/log/corosync/corosync.log", pair.roles()[0]
    has_log = log in active.file(COROSYNC_CONF).read_text()
    with pair.clients("log rotation", UNNOTICED):
        on(pair.nodes, "logrotate --force /etc/logrotate.conf")
        on(active, "corosync-cfgtool -R")
    if has_log:
        require(10, lambda: active.file(log).exists() and "reload requested" in active.file(log).read_text(),
                "the daemon writes to the new log")


def change_file(pair: Pair) -> None:
    active, _ = pair.roles()
    port = 8100 + len(pair.figures)
    if pair.service == "nginx":
        path, more = NGINX_SITE, f"server {{ listen {port}; return 200; }}\n"
    else:
        path, more = HAPROXY_CFG, f"frontend new{port}\n  mode http\n  bind :{port}\n  http-request return status 200\n"
    text = active.file(path).read_text() + more
    with pair.clients("change of the file", UNNOTICED):
        if pair.runner is Runner.CLUSTER:
            active.write(path, text)
            follow(active, blocks("Change haproxy.cfg")[0])
            on(active, pair.reload)
        else:
            pair.write(path, text)
            on(pair.nodes if pair.runner is Runner.SYSTEMD else active, pair.reload)
        pair.await_response(f"http://{pair.addresses[0]}:{port}/")


def add_floating_ip(pair: Pair) -> None:
    active, _ = pair.roles()
    number = len(pair.addresses) + 1
    address = f"192.168.4.{23 + number}"
    if pair.way.form:
        with pair.clients("further floating IP", UNNOTICED):
            on(active, f"buoy address add {address}" if pair.way.form == "segment" else "buoy scale out 10.9.8.4")
        pair.addresses += [address] if pair.way.form == "segment" else []
        return

    name, nic = f"address-{number}", " nic=enp0s3.41 cidr_netmask=27" * pair.is_bare
    with pair.clients("further floating IP", UNNOTICED):
        if pair.uses_crm:
            active.write("/root/more.crm", f"primitive {name} IPaddr2 params ip={address}{nic} op monitor interval=20\n"
                         f"colocation {name}-with-haproxy inf: {name} {pair.balancer_id}\n"
                         f"order {name}-then-haproxy Optional: {name} {pair.balancer_id}\n")
            on(active, "crm configure load update more.crm", IDLE)
            await_status(active)
        else:
            on(active, f"buoy address add {address}")
        if pair.runner is Runner.CLUSTER and f"bind {FLOATING}:" in active.file(HAPROXY_CFG).read_text():
            on(active, rf"sed -i 's/^ *bind {FLOATING}\(:.*\)/&\n  bind {address}\1/' {HAPROXY_CFG}", "buoy apply")
    pair.addresses.append(address)


def kill_balancer(node: Container) -> None:
    pids = [pid for pid, command in node.processes().items() if re.match(r"\S*(buoy|haproxy) .*haproxy\.cfg", command)]
    if not pids:
        raise Failure(f"no balancer runs on {node.name}")
    node.attempt(f"kill -KILL {' '.join(map(str, pids))}")


def service_dies_on_standby(pair: Pair) -> None:
    active, passive = pair.roles()
    if pair.serves(passive):
        return
    with pair.clients("dead service on the standby", UNNOTICED):
        if pair.runner is Runner.SYSTEMD:
            on(passive, f"systemctl stop {pair.service}")
            for node in pair.nodes:
                await_status(node, rf"\AWARNING: clients are served by {active.name}, but a failover would not work")
            on(passive, f"systemctl start {pair.service}")
        elif pair.runner is Runner.CLUSTER:
            kill_balancer(passive)


def service_dies_on_active(pair: Pair) -> None:
    active, passive = pair.roles()
    with pair.clients("dead service on the active node", crash(pair)):
        if pair.runner is Runner.SYSTEMD:
            on(active, f"systemctl kill -s KILL {pair.service}; systemctl stop {pair.service}")
            for node in pair.nodes:
                await_status(node, rf"\AWARNING: clients are served by {passive.name}, but a failover would not work")
            on(active, f"systemctl start {pair.service}")
        else:
            kill_balancer(active)
            await_status(active, r"Failed Resource Actions", RESTART, "crm status")
            on(active, IDLE)
    # The status asks for this, once somebody has looked at the failure.
    on(active, "crm resource cleanup", "systemctl reset-failed")


def cut_power(pair: Pair) -> None:
    active, passive = pair.roles()
    with pair.clients("power cut", crash(pair)):
        active.cut_power()
        await_status(passive, rf"\AWARNING: clients are served by {passive.name}, but a failover would not work")
    with pair.clients("return after the power cut", planned_move(pair)):
        boot(active)
        pair.await_ready()


def replace_node(pair: Pair) -> None:
    active, dead = pair.roles()
    _, (invitation,), _ = blocks("With the same name and address")
    # The new machine's logs get the same name.
    (LOGS / f"{dead.name}-replaced.log").write_text(dead.own_logs())
    if pair.serves(dead):
        with pair.clients("loss of a node", crash(pair)):
            dead.cut_power()
            await_status(active, rf"\AWARNING: clients are served by {active.name}, but a failover would not work")
    with pair.clients("replacement of a node", planned_move(pair)):
        new = pair.replace(dead, dead.number)
        if pair.service:
            on(new, f"apt install {pair.service}")
        pair.install(new)
        for path, text in pair.files.items() if pair.runner is not Runner.CLUSTER else ():
            new.write(path, text)
        if pair.runner is Runner.SYSTEMD:
            on(new, f"systemctl enable {pair.service}", f"systemctl restart {pair.service}")
        elif pair.service:
            on(new, f"systemctl disable --now {pair.service}")
        invite(active, invitation, new)
        await_status(active, r"Nodes +lb1, lb2 online")
        if pair.runner is Runner.CLUSTER and pair.uses_crm:
            on(active, "buoy apply")
        pair.await_ready()
    with pair.clients("failover to the new node", planned_move(pair)):
        on(active, f"{node_command(pair)} standby {active.name}")
        require(30, lambda: pair.owners() == [new], "the new node has the floating IP")
        on(active, f"{node_command(pair)} online {active.name}")


STEPS: list[Step] = [stop_and_start, reboot_in_turn, reboot_both, upgrade_buoy, upgrade_service, upgrade_system,
                     rotate_logs, change_file, add_floating_ip, service_dies_on_standby, service_dies_on_active,
                     cut_power, replace_node]


def live(pair: Pair, first: Step, without: Step | None = None) -> None:
    """A reboot wipes what a switch has left behind, so any step may come first. BUOY_STEPS names the only ones."""
    chosen = os.environ.get("BUOY_STEPS", "").split()
    for step in dict.fromkeys([first, *STEPS]):
        if step is not without and (not chosen or step.__name__ in chosen):
            print(f"--- {step.__name__}")
            step(pair)
            pair.check(step.__name__)
            # The replaced node is passive, so its absence gives a message only if it lasts 30 s.
            pair.check_messages(step.__name__, step in (service_dies_on_active, cut_power), step is replace_node)
