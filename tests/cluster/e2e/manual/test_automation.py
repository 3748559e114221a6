"""Ansible, certbot, cron and reboots change a site while nobody watches. No change is refused, and no request fails."""
import pytest

from lab.manual import ansible, images
from lab.manual.pages import await_status
from lab.manual.site import FLOATING, INSTALL, SERVERS, boot, on
from lab.stack import AUTHKEY, COROSYNC_CONF, HAPROXY_CFG, Stack, corosync_conf
from lab.system import REPOSITORY, WORK, certificate, require

from .test_certbot import SETTINGS

IMAGE, AS_IN_THE_MANUAL, TARGET = images.with_jobs, True, f"http@{FLOATING}"
PEM, MAP = "/etc/haproxy/site.pem", "/etc/haproxy/job.map"
TEMPLATE = f"""global
  stats socket /run/haproxy/admin.sock level admin
  user haproxy
  group haproxy
defaults
  mode http
  timeout connect 2s
  timeout client 1m
  timeout server 1m
frontend web
  bind :8080
  bind :443 ssl crt {PEM}
  http-request return status 200 hdr x-shown "VERSION %[str(k),map({MAP})]" if {{ path /shown }}
  default_backend web
frontend http
  bind :80
  default_backend certbot
backend certbot
  balance first
  option redispatch 1
  server lb1 192.168.4.11:8888
  server lb2 192.168.4.12:8888
backend web
  server web1 {SERVERS[0]}:8080 check
"""
PLAYBOOK = f"""- hosts: balancers
  serial: "{{{{ batch }}}}"
  any_errors_fatal: true
  tasks:
    - template: {{src: haproxy.cfg.j2, dest: {HAPROXY_CFG}, validate: haproxy -c -f %s}}
      notify: reload
  handlers:
    - name: reload
      systemd: {{name: haproxy, state: reloaded}}
"""
HOOK = f"cat $RENEWED_LINEAGE/fullchain.pem $RENEWED_LINEAGE/privkey.pem >{PEM} && systemctl reload haproxy"


def start(site, version=lambda node: "0"):
    site.serve()
    pem = certificate("www.example.com")
    for node in site.add(2):
        on(node, INSTALL)
        node.write(PEM, pem, 0o600)
        node.write(MAP, "k 0\n")
        node.write(HAPROXY_CFG, TEMPLATE.replace("VERSION", version(node)))
    first, second = site.nodes
    on(first, "corosync-keygen")
    second.write(AUTHKEY, first.file(AUTHKEY).read_bytes(), 0o400)
    for node in site.nodes:
        node.write(COROSYNC_CONF, corosync_conf({n.name: f"192.168.4.1{n.number}" for n in site.nodes}))
    on(site.nodes, "systemctl enable --now buoy")
    Stack().await_members(site.nodes, 60)
    on(first, f"buoy init --no-invite --address {FLOATING}")
    await_status(first, "a failover would work|Files differ", 60)


def ask(site, url, shown):
    return site.client.run("curl", "-skm3", "--noproxy", "*", "-o/dev/null", f"-w{shown}", url, check=False)


def shown_by(site, node):
    return ask(site, f"http://192.168.4.1{node.number}:8080/shown", "%header{x-shown}")


def all_show(site, expected):
    """The standby's too, which a failover would serve."""
    for node in site.nodes:
        text = expected.replace("NODE", node.name)
        require(10, lambda: shown_by(site, node) == text, f"{node.name} shows '{text}'")


def deploy(site, version, batch, nodes=None):
    template = TEMPLATE.replace("VERSION", version).replace("NODE", "{{ inventory_hostname }}")
    (WORK / "haproxy.cfg.j2").write_text(template)
    (WORK / "site.yml").write_text(PLAYBOOK)
    assert max(ansible.run(nodes or site.nodes, WORK / "site.yml", batch=batch)) == 2
    all_show(site, f"{version} 0")


def reboot_each(site):
    """As unattended-upgrades does."""
    for node in site.nodes:
        node.shut_down()
        boot(node)
        await_status(node, "a failover would work", 90)


@pytest.mark.limit(900)
def test_ansible_reloads(site):
    start(site)
    with site.load(TARGET, watches=0):
        deploy(site, "1", 2)
        deploy(site, "2", 1)
        deploy(site, "3", 1, site.nodes[::-1])
        on(site.nodes[0], "crm resource meta haproxy set local-files haproxy.cfg")
        deploy(site, "4-NODE", 2)
        deploy(site, "5-NODE", 1)
        await_status(site.nodes[0])
        reboot_each(site)
    all_show(site, "5-NODE 0")


@pytest.mark.limit(900)
def test_template_has_always_differed_by_node(site):
    start(site, lambda node: f"0-{node.name}")
    with site.load(TARGET, watches=0):
        deploy(site, "1-NODE", 2)
        deploy(site, "2-NODE", 1)
        site.nodes[1].write(MAP, "k 1\n")
        on(site.nodes[1], "systemctl reload haproxy")
    all_show(site, "2-NODE 1")


@pytest.mark.limit(900)
def test_certbot_cron_and_reboots(site):
    def served():
        return ask(site, f"https://{FLOATING}/", "%{certs}")

    authority = site.servers.spawn("bash", REPOSITORY / "tests/balancer/authority.sh", FLOATING)
    assert authority.stdout.readline() == "up\n"
    start(site)
    on(site.nodes, "apt install certbot cron", "systemctl start cron")
    passive, = (node for node in site.nodes if node not in site.owners())
    with site.load(TARGET, watches=0):
        for node in site.nodes:
            node.write("/etc/letsencrypt/cli.ini", SETTINGS)
            # certbot exits with 0 even if its hook has failed.
            on(node, f"certbot certonly --standalone --http-01-port 8888 -d www.example.com --deploy-hook '{HOOK} "
                     "&& touch /run/renewed'", "test -e /run/renewed")
            issued = node.shell(f"openssl x509 -in {PEM}")
            assert issued in served()

        passive.write("/etc/cron.d/job", f"* * * * * root echo k 1 >{MAP} && systemctl reload haproxy; "
                                         "echo $? >>/var/tmp/job\n")
        require(130, lambda: passive.attempt("test -s /var/tmp/job")[0] == 0, "the job has run", 1)
        all_show(site, "0 1")
        assert set(passive.shell("rm /etc/cron.d/job; cat /var/tmp/job").split()) == {"0"}

        # A run of Ansible has died before its handler.
        for node in site.nodes:
            node.write(HAPROXY_CFG, TEMPLATE.replace("default_backend web", "http-request deny"))
        reboot_each(site)
    all_show(site, "0 1")
    assert issued in served()
