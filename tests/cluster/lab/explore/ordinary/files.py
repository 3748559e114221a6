"""The balancer's files on each site, and the runtime commands that make the same changes."""
import functools
import re
from collections.abc import Mapping

from ...stack import HAPROXY_CFG, RUNTIME_API
from ...system import REPOSITORY, certificate
from .plan import VALUES

MAP, PEM = "/etc/haproxy/site.map", "/etc/haproxy/site.pem"
PATHS = {"rule": HAPROXY_CFG, "server": HAPROXY_CFG, "map": MAP, "certificate": PEM}
PORTS, OWN_PORT = {"web": 443, "example": 6443, "database": 6379}, 8080
BACKENDS = {"web": "web", "example": "kubernetes-master-nodes", "database": "database"}
SERVERS = {f"first{number}": f"10.0.1.{30 + number}" for number in range(VALUES)} | {"second": "10.0.1.40"}
# Every second version of the rule refuses the guest.
MEMBER, GUEST = "10.0.9.9", "10.0.9.10"
HEAD = f"""global
  stats socket {RUNTIME_API} level admin
  maxconn 200
defaults
  timeout connect 4s
  timeout client 10m
  timeout server 10m
"""
# It stands for an application on each node. A kept connection to it also shows when a soft stop begins.
OWN = f"""frontend application
  mode http
  bind 127.0.0.1:{OWN_PORT}
  http-request return status 200
"""


@functools.cache
def pem(number: int) -> str:
    return certificate(f"version{number}")


def render(site: str, values: Mapping[str, int]) -> dict[str, str]:
    """By path."""
    web = {MAP: f"site {values['map']}\n", PEM: pem(values["certificate"])} if site == "web" else {}
    return {HAPROXY_CFG: _haproxy_cfg(site, values["rule"], SERVERS[f"first{values['server']}"]) + OWN} | web


def commands(site: str, subject: str, value: int) -> list[str]:
    if subject == "certificate":
        return [f"set ssl cert {PEM} <<\n{pem(value)}", f"commit ssl cert {PEM}"]
    return [{"map": f"set map {MAP} site {value}",
             "server": f"set server {BACKENDS[site]}/first addr {SERVERS[f'first{value}']}",
             "maintenance": f"{'disable' if value else 'enable'} server {BACKENDS[site]}/first"}[subject]]


def _haproxy_cfg(site: str, rule: int, first: str) -> str:
    port, refused = PORTS[site], f"if {{ src {GUEST if rule % 2 else '192.0.2.1'} }}"
    # With "balance first" the server follows from the state alone, so that two runs can be compared.
    servers = f"""  balance first
  default-server check inter 300 fall 3 rise 1
  server first {first}:{port}
  server second {SERVERS['second']}:{port}{' backup' * (site == 'database')}
"""
    if site == "database":
        return HEAD + f"""listen database
  bind :{port}
  tcp-request connection reject {refused}
  default-server on-marked-down shutdown-sessions
{servers}"""
    if site == "example":
        text = (REPOSITORY / "examples/seed/haproxy.cfg").read_text().replace(" 20s", " 10m")
        text = re.sub(r"  balance roundrobin\n( +server .*\n)+", servers, text).replace("  daemon", "  maxconn 200")
        return text.replace("  default_backend", f"  tcp-request connection reject {refused}\n  default_backend")
    return HEAD + f"""listen web
  mode http
  bind :{port} ssl crt {PEM} alpn h2,http/1.1
  http-request deny {refused}
  http-after-response set-header x-rule {rule}
  http-response set-header x-map %[str(site),map({MAP})]
  use_backend own if {{ path_beg /own }}
{servers}backend own
  mode http
  server local 127.0.0.1:{OWN_PORT}
"""
