"""Puts a stack on a site: with the example's files, or with those that `buoy init` or `buoy migrate` write."""
import re
import subprocess
from collections.abc import Mapping

from ..machine import Machine
from ..stack import COROSYNC_CONF, HAPROXY_CFG, RUNTIME_API, Keepalived, Rival, corosync_conf, keepalived_conf
from ..system import HERE, REPOSITORY, WORK, Failure, certificate, require, sh
from ..traffic import PORTS
from . import extensions
from .site import (FLOATING, MINOR_PORT, MINOR_SERVER_PORT, NODE_AS, ROUTER, ROUTER_AS, SERVER_PORTS, SPARE_SERVER_PORT,
                   STATISTICS_PORT, WITNESS, Site)

MAP, NOTES = "/etc/haproxy/runtime.map", "/etc/haproxy/applied.map"
AWAIT_DAEMON = """#!/bin/sh
case $* in *buoy*) rm -r /run/systemd; touch /run/wanted; until crm_node -l; do sleep 0.1; done >/dev/null 2>&1 ;; esac
"""


def install(site: Site, files: Mapping[str, str] | None = None) -> None:
    """`files` are the balancer's, by path, in place of those that follow from the situation."""
    s, stack = site.situation, site.stack
    files = files or {HAPROXY_CFG: _haproxy_cfg(site), "/etc/haproxy/site.pem": certificate("lab"), MAP: "", NOTES: ""}
    preloaded = [name for fault, name in (("disk_hangs", "disk"), ("no_inotify", "inotify")) if fault in s.steps]
    for name in preloaded:
        sh(f"gcc -shared -fPIC -o {WORK}/{name}.so '{HERE}/explore/{name}.c'")
    for node in site.nodes:
        for path, text in files.items():
            node.write(path, text)
        extensions.install(site, node)
        for name in preloaded:
            node.write(f"/etc/{name}.so", (WORK / f"{name}.so").read_bytes())
        node.write("/etc/ld.so.preload", "".join(f"/etc/{name}.so\n" for name in preloaded))
        if isinstance(stack, Rival):
            stack.start_haproxy(node)
    if isinstance(stack, Keepalived):
        for node in site.nodes:
            stack.start(node, _keepalived_conf(site, node))
        return
    {"example": _example, "init": _init, "migrate": _migrate}["example" if isinstance(stack, Rival) else s.files](site)
    if s.witness:
        _add_witness(site)
    site.nodes[0].shell("crm_resource --wait")


def _haproxy_cfg(site: Site) -> str:
    protocol, extension = site.situation.protocol, site.situation.extension
    mode = "http" if protocol in ("http", "h2", "h3") else "tcp"
    address = f"{'::' * site.ipv6}:{PORTS[protocol]}"
    quic = f"quic{6 if site.ipv6 else 4}@" * (protocol == "h3")
    udp = f"udp-lb queries\n  dgram-bind {address}\n  proxy-requests 1\n  proxy-responses 1\n" * (protocol == "udp")
    # Only a check that waits for a response notices a slow server.
    check = (f"  option httpchk GET /echo/0\n  default-server port {SERVER_PORTS['http']}\n"
             * ("servers_slow" in site.situation.steps and not udp))
    return f"""global
  stats socket {RUNTIME_API} level admin
  maxconn 1000
{extensions.GLOBAL.get(extension, "")}defaults
  timeout connect 5s
  timeout client 1m
  timeout server 1m
{_minor_sections(site)}listen service
  mode {mode}
  bind {quic}{address} {'ssl crt /etc/haproxy/site.pem' * (protocol in ('tls', 'h2', 'h3'))}
  acl listed src,map({MAP}),map({NOTES}) -m found
{check}{udp}""" + "".join(f"  server s{i} {a}:{SERVER_PORTS[mode]} check inter 1s\n"
                   for i, a in enumerate(site.server_addresses)) + extensions.LINES.get(extension, "")


def _minor_sections(site: Site) -> str:
    """No client of the lab uses them."""
    everywhere, server, backends = "::" * site.ipv6, site.server_addresses[0], site.situation.backends
    minor = f"""listen statistics
  mode http
  bind {everywhere}:{STATISTICS_PORT}
  stats uri /
listen minor
  bind {everywhere}:{MINOR_PORT}
  server m {server}:{MINOR_SERVER_PORT} check inter 1s
"""
    spare = f"""  use_backend spare if {{ src 192.0.2.1 }}
backend spare
  server off {server}:{SPARE_SERVER_PORT} check inter 1s
"""
    return minor * (backends != "one") + spare * (backends == "one-down")


def _keepalived_conf(site: Site, node: Machine) -> str:
    return keepalived_conf(200 - 30 * node.number, [f"{a}/{site.bits} dev eth0" for a in site.floating])


def _members(site: Site) -> dict[str, str]:
    return {node.name: site.address(site.inner, node.number) for node in site.nodes}


def _parameters(site: Site, address: str) -> str:
    return f"ip={address} " + ("announce=route" if site.situation.is_routed else f"nic=eth0 cidr_netmask={site.bits}")


def _more_ips(site: Site) -> str:
    return "".join(f"primitive ip{i} IPaddr2 params {_parameters(site, address)} op monitor interval=20\n"
                   f"colocation with{i} inf: ip{i} {site.movable}\n" for i, address in enumerate(site.floating[1:], 2))


def _init_command(site: Site, node: Machine) -> str:
    bgp = "".join(f" --bgp {site.address(uplink, ROUTER)}" for uplink in site.uplinks)
    return (f"buoy init --no-invite --node-address {_members(site)[node.name]}"
            + f"{bgp} --as {NODE_AS} --peer-as {ROUTER_AS}" * site.situation.is_routed)


def _configure(site: Site, lines: str) -> None:
    site.stack.await_members(site.nodes)
    for node in site.nodes if site.situation.is_routed else ():
        node.shell(_init_command(site, node))
        node.enable("bird", "exec bird -f")
        node.units.sort(key=lambda unit: unit == "buoy")
    site.nodes[0].shell("crm configure", text=lines + "commit\n")


def _example(site: Site) -> None:
    """Its corosync.conf is for a pair in IPv4. Other clusters list their nodes, and stop without a majority."""
    conf, lines = ((REPOSITORY / "examples/seed" / name).read_text() for name in ("corosync.conf", "cluster.crm"))
    conf = conf.replace("192.168.4.0", site.address(site.inner, 0))
    lines = re.sub(r'ip=".* meta', _parameters(site, site.floating[0]) + " meta", lines.partition("commit")[0])
    site.movable = "haproxy-resource"
    if is_rival := isinstance(site.stack, Rival):
        lines = lines.replace("ocf:heartbeat:haproxy", "ocf:heartbeat:Dummy").replace("ord inf", "ord Mandatory")
    if len(site.nodes) > 2:
        lines = lines.replace("policy=ignore", "policy=stop")
    for node in site.nodes:
        site.stack.start(node, corosync_conf(_members(site)) if is_rival or site.ipv6 or site.nodes[2:] else conf)
    _configure(site, lines + _more_ips(site))


def _init(site: Site) -> None:
    """As in the tutorial. Here no systemd starts the daemon for `buoy init`, so this does."""
    first = site.nodes[0]
    options, gateway = f"--address {site.floating[0]}", site.address(site.inner, FLOATING)
    if site.situation.server_gateway:
        options += f" --server-gateway {gateway}"
        site.servers.ip(f"route add {site.floating[0]} via {gateway}")
    first.write("/usr/bin/systemctl", AWAIT_DAEMON, 0o755)
    init = first.spawn(*first.inside("sh", "-c", "mkdir -p /run/systemd/system; PATH=/usr/bin:$PATH "
                                     f"{_init_command(site, first)} {options}"))
    require(20, first.file("/run/wanted").exists, "buoy init asks for the daemon")
    site.stack.enable(first)
    if init.wait(90):
        raise Failure(f"buoy init has failed: {first.log.read_text()[-500:]}")
    for count, node in enumerate(site.nodes[1:], 2):
        invite = subprocess.Popen(first.inside("buoy", "invite"), stdout=subprocess.PIPE, text=True)
        node.shell(next(line for line in invite.stdout or () if "buoy join" in line))
        invite.communicate()
        for earlier in site.nodes[1:count - 1]:
            earlier.write(COROSYNC_CONF, first.file(COROSYNC_CONF).read_text())
        first.shell("corosync-cfgtool -R")
        site.stack.enable(node)
        site.stack.await_members(site.nodes[:count])
    _configure(site, _more_ips(site))


def _migrate(site: Site) -> None:
    first = site.nodes[0]
    for node in site.nodes:
        first.write(f"/root/vrrp/{node.name}", _keepalived_conf(site, node))
    first.shell("buoy migrate vrrp/* --into made" + "".join(f" --node {n}={a}" for n, a in _members(site).items()))
    for node in site.nodes:
        site.stack.start(node, first.file("/root/made/corosync.conf").read_text())
    _configure(site, first.file("/root/made/cluster.crm").read_text())


def _add_witness(site: Site) -> None:
    def wire(machine: Machine) -> None:
        site.attach(machine, site.inner, WITNESS)

    first, witness = site.nodes[0], Machine("witness", WITNESS, wire, site.stack.layers())
    witness.write("/etc/witness.key", first.shell("crm cluster witness key 2>/dev/null"), 0o600)
    witness.enable("witness", "exec buoy witness --key /etc/witness.key")
    witness.power_on()
    require(30, lambda: first.attempt(f"crm cluster witness add {site.address(site.inner, WITNESS)}")[0] == 0,
            "the witness is added")
    require(30, lambda: "both nodes reach it" in first.attempt("crm status")[1], "both nodes reach the witness")
