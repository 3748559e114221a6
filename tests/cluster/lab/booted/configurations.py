"""The configurations that are tested: the example's three files, each time with one change."""
import re
from dataclasses import dataclass, replace

from ..system import REPOSITORY
from ..traffic import PORTS
from .network import PREFIX6

IP, BALANCER = "virtual-ip-resource", "haproxy-resource"
FLOATING_IP, ROUTED_IP = "192.168.4.20", "10.9.9.9"
CERTIFICATE = "/etc/haproxy/site.pem"


@dataclass(frozen=True)
class Configuration:
    haproxy_cfg: str
    corosync_conf: str
    crm: str
    addresses: tuple[str, ...] = (FLOATING_IP,)
    protocols: tuple[str, ...] = ("tcp",)
    nodes: int = 2
    interfaces: int = 1
    package: str = "buoy"
    service: str = ""  # the unit of `buoy init --service`
    nginx_conf: str = ""
    bpf: bool = True
    splice: bool = True
    arbiter: str = ""  # "witness" or "lease"
    history: str = ""  # what has just happened: "draining" or "returned"
    fences: bool = False
    routed: bool = False  # BIRD announces the floating IP to the servers' host, which is the client's router
    slow_because: str = ""  # why it cannot reach the limits
    movable: str = BALANCER  # what an operator names in `crm resource move`
    reload: str = f"crm resource reload {BALANCER}"

    @property
    def ipv6(self) -> bool:
        return any(":" in address for address in self.addresses)

    def protects(self, protocol: str) -> bool:
        """Whether such connections are promised to outlive their node."""
        return protocol == "tcp" and self.bpf and self.splice and self.package == "buoy"


def edited(text: str, *changes: str) -> str:
    """Pairs of pattern and replacement. One that does not match would silently test the example again."""
    for pattern, replacement in zip(changes[::2], changes[1::2]):
        text, count = re.subn(pattern, replacement, text)
        if not count:
            raise ValueError(f"the example no longer has {pattern!r}")
    return text


def example_file(name: str) -> str:
    return (REPOSITORY / "examples/seed" / name).read_text()


def floating_ip(name: str, address: str, nic: str) -> str:
    return (f"primitive {name} ocf:heartbeat:IPaddr2 params ip={address} nic={nic} cidr_netmask=27"
            f" op monitor interval=20 timeout=60\n"
            f"colocation with-{name} inf: {name} {BALANCER}\norder after-{name} inf: {name} {BALANCER}\n")


EXAMPLE = Configuration(example_file("haproxy.cfg"), example_file("corosync.conf"),
                        edited(example_file("cluster.crm"), "commit\nquit\n", ""))
CFG, CRM = EXAMPLE.haproxy_cfg, EXAMPLE.crm
CONSTRAINTS = r"colocation .*\norder .*\n"
# The node with the resources wins the race after a split.
FENCING = """primitive power stonith:fence_lab params pcmk_host_list="hapx-node01 hapx-node02"
property priority-fencing-delay=2
rsc_defaults priority=1
"""
WEB = CFG + f"""
listen web
  bind *:{PORTS['http']}
  server kube-mast01 192.168.4.21:{PORTS['http']} check
  server kube-mast02 192.168.4.22:{PORTS['http']} check

frontend tls
  bind *:{PORTS['tls']} ssl crt {CERTIFICATE}
  mode tcp
  default_backend kubernetes-master-nodes
"""

DATAGRAMS = WEB + f"""
frontend quic
  bind *:{PORTS['h3']} ssl crt {CERTIFICATE}
  bind quic4@*:{PORTS['h3']} ssl crt {CERTIFICATE} alpn h3
  default_backend web

udp-lb dns
  dgram-bind *:{PORTS['udp']}
  proxy-requests 1
  proxy-responses 1
  server kube-mast01 192.168.4.21:{PORTS['tcp']} check
"""

NGINX_CONF = """load_module modules/ngx_stream_module.so; pid /run/nginx.pid; events {}
stream { server { listen 6443; listen [::]:6443; proxy_pass 192.168.4.21:6443; } }
"""
NGINX = replace(EXAMPLE, package="buoy-cluster", service="nginx", nginx_conf=NGINX_CONF, movable="address",
                reload="systemctl reload nginx", crm="property no-quorum-policy=ignore\n")
# These run only the events in which they could differ from the row nginx.
OWN_SERVICES = {
    "own-haproxy": replace(NGINX, service="haproxy"),
    "nginx-bind-ip": replace(NGINX, nginx_conf=edited(NGINX_CONF, "listen 6443", f"listen {FLOATING_IP}:6443")),
    "nginx-ipv6": replace(NGINX, addresses=(PREFIX6 + "20",)),
    "nginx-witness": replace(NGINX, arbiter="witness"),
}

CONFIGURATIONS = {
    "example": EXAMPLE,
    "bind-ip": replace(EXAMPLE, haproxy_cfg=edited(CFG, r"bind \*:6443", f"bind {FLOATING_IP}:6443")),
    "group": replace(EXAMPLE, crm=edited(CRM, CONSTRAINTS, f"group service {IP} {BALANCER}\n"), movable="service"),
    "clone": replace(EXAMPLE, movable=IP, crm=edited(
        CRM, CONSTRAINTS, f"clone balancers {BALANCER}\ncolocation loc inf: {IP} balancers\n")),
    "systemd": replace(EXAMPLE, package="buoy-cluster", reload="systemctl reload haproxy",
                       crm=edited(CRM, "ocf:heartbeat:haproxy", "systemd:haproxy"),
                       slow_because="systemd stops and starts HAProxy, which neither drains nor stands by"),
    "nginx": NGINX,
    "fencing": replace(
        EXAMPLE, fences=True, slow_because="nothing is taken from a node before it is switched off",
        crm=edited(CRM, r"stonith-enabled=\w+", "stonith-enabled=true") + FENCING),
    "witness": replace(EXAMPLE, arbiter="witness"),
    "lease": replace(EXAMPLE, arbiter="lease"),
    "three-nodes": replace(
        EXAMPLE, nodes=3, crm=edited(CRM, "policy=ignore", "policy=stop"),
        corosync_conf=edited(EXAMPLE.corosync_conf, r" *two_node: 1\n", "", "expected_votes: 2", "expected_votes: 3")),
    "three-ips": replace(
        EXAMPLE, addresses=(FLOATING_IP, "192.168.4.28", "192.168.4.29"),
        crm=CRM + floating_ip("ip2", "192.168.4.28", "enp0s3.41") + floating_ip("ip3", "192.168.4.29", "enp0s3.41")),
    "two-interfaces": replace(EXAMPLE, interfaces=2, addresses=(FLOATING_IP, "192.168.5.20"),
                              crm=CRM + floating_ip("ip2", "192.168.5.20", "enp0s8")),
    "no-check": replace(EXAMPLE, haproxy_cfg=edited(CFG, r" check resolvers dns .*", " resolvers dns")),
    "ipv6": replace(
        EXAMPLE, addresses=(PREFIX6 + "20",),
        haproxy_cfg=edited(CFG, r"bind \*:6443", "bind :::6443",
                           r"kube-mast0(\d):6443 check resolvers dns", rf"[{PREFIX6}2\1]:6443 check"),
        crm=edited(CRM, r'ip="\S+" broadcast=\S+', f"ip={PREFIX6}20", "cidr_netmask=27", "cidr_netmask=64")),
    "http-tls": replace(EXAMPLE, haproxy_cfg=WEB, protocols=("tcp", "http", "tls")),
    "http3-udp": replace(EXAMPLE, haproxy_cfg=DATAGRAMS, protocols=("h3", "udp")),
    "draining": replace(EXAMPLE, haproxy_cfg=WEB, history="draining"),
    "returned": replace(EXAMPLE, history="returned"),
    "no-bpf": replace(EXAMPLE, bpf=False),
    "routed": replace(
        EXAMPLE, routed=True, addresses=(ROUTED_IP,), haproxy_cfg=WEB, protocols=("tcp", "http"),
        crm=edited(CRM, r'ip="\S+" broadcast=\S+', f"ip={ROUTED_IP} announce=route", " cidr_netmask=27", "")),
}
