"""A pair of `buoy init` that is in use: its haproxy.cfg has a TCP service, and a page with a certificate and a map."""
from ..container import Container
from ..stack import HAPROXY_CFG
from ..system import certificate, require
from .pages import await_status
from .site import FLOATING, SERVERS, Site, on

MAP, PEM = "/etc/haproxy/pages.map", "/etc/haproxy/certs/site.pem"
SECTIONS = f"""
listen echo
  bind {FLOATING}:6443
  server first {SERVERS[0]}:6443 check

frontend page
  mode http
  option httplog
  bind :443 ssl crt {PEM}
  http-request return status 200 content-type text/plain lf-string %[path,map({MAP})]
"""


def open_shop(site: Site) -> list[Container]:
    site.serve()
    site.with_init()
    first = site.nodes[0]
    await_status(first)
    first.write(PEM, certificate("shop"), 0o600)
    first.write(MAP, "/ open\n")
    first.write(HAPROXY_CFG, first.file(HAPROXY_CFG).read_text() + SECTIONS)
    on(first, "buoy apply")
    await_status(first)
    assert site.settle() is first
    return list(site.nodes)


def page(site: Site, address: str = FLOATING) -> str:
    return site.client.run("curl", "-skm2", "--noproxy", "*", f"https://{address}/", check=False)


def fails_over(site: Site, *more: str) -> Container:
    """Cuts the active node's power, and returns that node. Another one must serve all, and keep doing so."""
    active = site.settle()
    for node in site.nodes:
        await_status(node)
    active.cut_power()
    require(10, lambda: page(site) == "open", "another node serves the page")
    heir, = site.owners()
    await_status(heir, rf"(?s)clients are served by {heir.name}.*{active.name} offline")
    on(heir, "crm_resource --wait")
    for address in FLOATING, *more:
        assert page(site, address) == "open" and site.responds(address)
    return active
