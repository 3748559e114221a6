"""The clusters in which slips happen. Each function that returns nodes has the active one first."""
from ..booted.network import GATEWAY
from ..machine import Machine
from ..manual.site import EXAMPLE, FLOATING, IDLE, SERVERS, invite, wait
from ..stack import COROSYNC_CONF, HAPROXY_CFG, RUNTIME_API, Stack, corosync_conf
from ..system import WORK, require
from . import authority
from .scene import NIC, Scene

SECOND, ROUTED, PEM = "192.168.4.25", "10.9.9.9", "/etc/haproxy/site.pem"
URL, INIT = f"https://{FLOATING}:443", "buoy init --no-invite"
LINKS = {"outside": (PEM, "/etc/ssl/private/site.pem"), "linked": (HAPROXY_CFG, "/etc/git/haproxy.cfg")}
KEEPALIVED_CONF, NGINX_CONF = "/etc/keepalived/keepalived.conf", "/etc/nginx/nginx.conf"
WEB = f"""global
  stats socket {RUNTIME_API} level admin
  maxconn 200
  nbthread 1
defaults
  mode http
  timeout connect 2s
  timeout client 30s
  timeout server 30s
backend servers
  server first {SERVERS[0]}:8080 check
frontend web
  default_backend servers
  bind :443 ssl crt {PEM}
"""
# Without a log of its own, nginx keeps the pipe of its resource agent open, and the start never ends.
NGINX = """error_log /run/nginx.log;
pid /run/nginx.pid;
events {}
http {
  access_log off;
  server { listen 80; return 200; }
}
"""


def configure(node: Machine, *lines: str) -> None:
    node.shell("crm configure", text="\n".join([*lines, "commit\n"]))
    node.shell(IDLE)


def daemons(scene: Scene, conf: str = "") -> Machine:
    """A cluster without resources. Returns its first node."""
    for node in scene.nodes:
        Stack().start(node, conf or corosync_conf({node.name: scene.addresses[node] for node in scene.nodes}))
    Stack().await_members(scene.nodes)
    return scene.nodes[0]


def web_files(scene: Scene, cfg: str = WEB, pem: str = "") -> None:
    scene.write(HAPROXY_CFG, cfg)
    scene.write(PEM, pem or authority.issue(), 0o600)
    if scene.layout:
        path, target = LINKS[scene.layout]
        for node in scene.nodes:
            node.shell(f"mkdir -p $(dirname {target}) && mv {path} {target} && ln -sr {target} {path}")
            node.links[path] = target


def start_web(scene: Scene, cfg: str = WEB, pem: str = "", options: str = "") -> None:
    """A site with TLS and the resources of `buoy init`. It has no clients yet, and need not be healthy."""
    if not scene.nodes:
        scene.add()
    web_files(scene, cfg, pem)
    daemons(scene).shell(f"{INIT} --address {FLOATING} {options}")


def web(scene: Scene, cfg: str = WEB, pem: str = "") -> list[Machine]:
    start_web(scene, cfg, pem)
    scene.clients.visit(URL)
    nodes = scene.await_ok()
    # A younger site would pass for one that has never responded.
    require(10, lambda: ":443 served" in nodes[0].attempt("buoy status")[1], "a response is counted", 0.3)
    return nodes


def example(scene: Scene) -> list[Machine]:
    """The example's corosync.conf has no node list, and its floating IP has a `nic` and a `migration-threshold`."""
    scene.add()
    web_files(scene)
    first = daemons(scene, (EXAMPLE / "corosync.conf").read_text())
    first.shell("crm configure", text=(EXAMPLE / "cluster.crm").read_text())
    scene.clients.visit(URL)
    return scene.await_ok()


def routed(scene: Scene, count: int = 2) -> list[Machine]:
    # BIRD does not start while the router of an earlier scene has this socket.
    (WORK / "bird.ctl").unlink(missing_ok=True)
    scene.start_router(count, ecmp=True)
    scene.add(count)
    web_files(scene)
    first = daemons(scene)
    for node in scene.nodes:
        node.shell(f"{INIT} --bgp {GATEWAY} --as 65001 --peer-as 65000" + f" --address {ROUTED}" * (node is first))
        node.enable("bird", "exec bird -f")
        node.units.sort(key=lambda unit: unit == "buoy")
    scene.clients.visit(f"https://{ROUTED}:443")
    return scene.await_ok()


def booted_first(scene: Scene) -> list[Machine]:
    """Machines with systemd before `buoy init`. Clients already ask for the site."""
    scene.add_booted()
    web_files(scene)
    scene.clients.visit(URL)
    return scene.nodes


def booted(scene: Scene) -> list[Machine]:
    first, second = booted_first(scene)
    invite(first, f"buoy init --address {FLOATING}", second)
    return scene.await_ok()


def add_witness(scene: Scene) -> Machine:
    first, witness = scene.nodes[0], scene.add_bystander("witness")
    witness.write("/etc/witness.key", first.shell("crm cluster witness key 2>/dev/null"), 0o600)
    witness.enable("witness", "exec buoy witness --key /etc/witness.key")
    wait(first, f"crm cluster witness add {scene.addresses[witness]}")
    wait(first, "crm status | grep 'both nodes reach it'")
    scene.await_ok()
    return witness


def start_nginx(*nodes: Machine) -> None:
    for node in nodes:
        node.write(NGINX_CONF, NGINX)
        node.enable("nginx", "exec nginx -g 'daemon off;'")


def nginx_group(scene: Scene) -> list[Machine]:
    scene.add()
    scene.write(NGINX_CONF, NGINX)
    configure(daemons(scene), "property stonith-enabled=no",
              f"primitive address IPaddr2 params ip={FLOATING} op monitor interval=20s",
              f"primitive nginx ocf:heartbeat:nginx params configfile={NGINX_CONF} op monitor interval=10s",
              "group site address nginx")
    scene.clients.visit(f"http://{FLOATING}:80")
    return scene.await_ok()


def from_keepalived(scene: Scene, script: str, weight: int = 0) -> None:
    """The nodes run what `buoy migrate` makes of a keepalived.conf with this check."""
    first = scene.nodes[0]
    for node in scene.nodes:
        node.write(KEEPALIVED_CONF, conf := "\n".join([
            "global_defs {\nscript_user root\n}",
            f'vrrp_script alive {{\nscript "{script}"\ninterval 2\nweight {weight}\n}}',
            f"vrrp_instance address {{\ninterface {NIC}\nvirtual_router_id 7\npriority {150 - node.number}",
            f"track_script {{\nalive\n}}\nvirtual_ipaddress {{\n{FLOATING}/27\n}}\n}}\n"]))
        node.write("/etc/hosts", f"127.0.0.1 localhost {node.name}\n")
        first.write(f"/root/vrrp/{node.name}", conf)
    scene.attempt(first, "buoy migrate vrrp/* --into /etc/corosync"
                  + "".join(f" --node {node.name}={scene.addresses[node]}" for node in scene.nodes))
    configure(daemons(scene, first.file(COROSYNC_CONF).read_text()), "load update /etc/corosync/cluster.crm")
