"""The directories of examples/ on booted machines. Each must serve before and after a power cut."""
import shutil
import sys
from pathlib import Path

from lab.manual import ansible
from lab.manual.site import FLOATING, INSTALL, SERVERS, on, wait
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG
from lab.system import REPOSITORY, WORK, require, sh

EXAMPLES = REPOSITORY / "examples"


def install(site, name, options="", edit=lambda text: text):
    on(site.nodes or site.add(2), INSTALL)
    for node in site.nodes:
        node.write(AUTHKEY, bytes(range(256)), 0o400)
        for path in COROSYNC_CONF, HAPROXY_CFG, "/root/cluster.crm":
            node.write(path, edit((EXAMPLES / name / Path(path).name).read_text()))
    on(site.nodes, f"buoy init --no-invite --crm cluster.crm {options}")


def survives(site, response):
    """The response must be the same afterwards."""
    before = require(90, response, "the example serves")
    wait(site.nodes[0], "buoy status")
    print(on(site.nodes[0], "buoy drill --yes"))
    owner = on(site.nodes[0], "crm_resource -r address --locate")
    next(node for node in site.nodes if node.name in owner).cut_power()
    assert require(30, response, "another node serves") == before


def test_example_three_nodes(site):
    """By the Ansible role, from bare machines."""
    site.serve()
    files = shutil.copytree(EXAMPLES / "three-nodes", WORK / "files")
    (files / "authkey").write_bytes(bytes(range(256)))
    assert min(ansible.play(site.add(3), files)) > 0
    assert ansible.play(site.nodes, files) == [0, 0, 0]
    survives(site, site.responds)


def test_example_web_acme(site):
    """Pebble is the certificate authority."""
    def certificate():
        output = site.client.run("curl", "-skm3", "--noproxy", "*", "-o/dev/null", "-w%{http_code} %{certs}",
                                 f"https://{FLOATING}/echo/0", check=False)
        return output.startswith("200") and "Pebble" in output and "www.example.com" in output and output

    site.serve()
    authority = site.servers.spawn("bash", REPOSITORY / "tests/balancer/authority.sh", FLOATING)
    assert authority.stdout.readline() == "up\n"
    install(site, "web-acme", edit=lambda text: text.replace("  expose-", "  httpclient.ssl.verify none\n  expose-")
            .replace("acme-v02.api.letsencrypt.org/directory", f"{SERVERS[0]}:14000/dir"))
    survives(site, certificate)


def test_example_postgresql(site):
    """Two real servers. Web servers with one file each stand in for Patroni."""
    def servers():
        return [site.client.run(programs / "psql", "-XAtc", "select inet_server_addr()",
                                f"host={FLOATING} port={port} user=postgres connect_timeout=2", check=False).strip()
                for port in (5432, 5432, 5433, 5433)]

    programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
    for address, role in zip(SERVERS, ["primary", "replica"]):
        sh(f"install -do postgres {WORK / role}; touch {WORK / role / role}")
        site.servers.spawn(sys.executable, "-m", "http.server", "-b", address, "-d", WORK / role, "8008")
        site.servers.spawn("unshare", "--ipc", "setpriv", "--reuid=postgres", "sh", "-ec", f"""cd {WORK / role}
            {programs}/initdb -N --no-locale data >&2
            printf 'host all all 192.168.4.1%s/32 trust\\n' 1 2 >data/pg_hba.conf
            exec {programs}/postgres -D data -k '' -h {address} -c dynamic_shared_memory_type=mmap""")
    install(site, "postgresql")
    survives(site, lambda: servers() == [SERVERS[0]] * 2 + [SERVERS[1]] * 2)


def test_example_bgp(site):
    site.serve()
    site.servers.sysctl("ipv4/ip_forward=1", "ipv4/conf/all/send_redirects=0", "ipv4/conf/eth0/send_redirects=0")
    site.servers.spawn("bird", "-f", "-s", WORK / "bird.ctl", "-c", EXAMPLES / "bgp/router.conf")
    on(site.add(2), "apt install bird2")
    for host in site.client, *site.nodes:
        host.ip("route add default via 192.168.4.1")
    install(site, "bgp", "--bgp 192.168.4.1 --as 65001 --peer-as 65000")
    survives(site, lambda: site.responds("http://10.9.9.9/echo/0"))
