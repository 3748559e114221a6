"""The web tutorial's pair with the real certbot, as tls.md and recipes.md have it. Pebble is the authority."""
import base64
import os
import re
import shutil

from lab.manual import images
from lab.manual.pages import await_status, blocks, follow, site_file
from lab.manual.site import FLOATING, INSTALL, SERVERS, invite, on
from lab.stack import HAPROXY_CFG
from lab.system import REPOSITORY, WORK, certificate, require

IMAGE, AS_IN_THE_MANUAL, BACKUP = images.with_certbot, True, "/root/buoy-backup.tar.gz"
SETTINGS = f"""server = https://{SERVERS[0]}:14000/dir
no-verify-ssl
agree-tos
register-unsafely-without-email
non-interactive
"""
NAMED = """options {{ directory "{work}"; pid-file none; session-keyfile none; recursion no; dnssec-validation no;
  listen-on {{ {address}; }}; listen-on-v6 {{ none; }}; notify no; }};
controls {{ }};
key certbot {{ algorithm hmac-sha256; secret "{secret}"; }};
zone example.com {{ type primary; file "zone";
  update-policy {{ grant certbot name _acme-challenge.example.com. TXT; }}; }};
"""
ZONE = f"$TTL 1\n@ SOA ns admin 1 60 60 60 1\n@ NS ns\nns A {SERVERS[0]}\n"


def test_certbot_and_restore(site):
    def served():
        output = site.client.run("curl", "-skm3", "--noproxy", "*", "-o/dev/null", "-w%{http_code} %{certs}",
                                 f"https://{FLOATING}/echo/0", check=False)
        return output.startswith("200") and "Pebble" in output and output

    frontend, order = blocks("With certbot")
    site.serve()
    authority = site.servers.spawn("bash", REPOSITORY / "tests/balancer/authority.sh", FLOATING)
    assert authority.stdout.readline() == "up\n"
    site.with_init()
    first, second = site.nodes
    on(first, "apt install certbot")
    first.write("/etc/letsencrypt/cli.ini", SETTINGS)
    first.write("/etc/haproxy/site.pem", certificate("site"), 0o600)
    first.write(HAPROXY_CFG, re.sub(r"frontend http(\n  .*)+", "\n".join(frontend), site_file()))
    follow(first, order)
    assert (issued := served())
    on(first, "buoy move lb2", "certbot renew --force-renewal --no-random-sleep-on-renew")
    assert (renewed := served()) and renewed != issued
    await_status(first)

    follow(second, *blocks("Back up"))
    restore, check = blocks("Restore both nodes")
    for node in [site.replace(old, old.number) for old in (first, second)]:
        shutil.copy(second.file(BACKUP), node.file(BACKUP))
        follow(node, restore)
    follow(site.nodes[0], check)
    assert served() == renewed
    site.owners()[0].cut_power()
    require(10, lambda: served() == renewed, "the other node serves")


def test_wildcard(site):
    """BIND has the zone. certbot's plugin writes the challenge there, and Pebble looks it up."""
    def served():
        output = site.client.run("curl", "-skm3", "--noproxy", "*", "-o/dev/null", "-w%{http_code} %{certs}",
                                 f"https://{FLOATING}/", check=False)
        return output.startswith("200") and "Pebble" in output and "DNS:*.example.com" in output and output

    credentials, order = blocks("A wildcard certificate")
    secret = base64.b64encode(os.urandom(32)).decode()
    (WORK / "named.conf").write_text(NAMED.format(work=WORK, address=SERVERS[0], secret=secret))
    (WORK / "zone").write_text(ZONE)
    site.serve()
    site.servers.spawn("named", "-f", "-n1", "-c", WORK / "named.conf")
    authority = site.servers.spawn("bash", REPOSITORY / "tests/balancer/authority.sh", FLOATING, f"{SERVERS[0]}:53")
    assert authority.stdout.readline() == "up\n"
    first, second = site.add(2)
    on(site.nodes, INSTALL)
    first.write("/root/first.pem", certificate("www.example.com"))
    invite(first, f"buoy init --address {FLOATING} --site www.example.com --server {SERVERS[0]}:8080 --cert first.pem",
           second)
    on(first, "apt install certbot python3-certbot-dns-rfc2136")
    first.write("/etc/letsencrypt/cli.ini", SETTINGS + "dns-rfc2136-propagation-seconds = 1\n")
    first.write("/etc/letsencrypt/dns.ini", "\n".join([*credentials, ""]).replace("SECRET", secret), 0o600)
    follow(first, order)
    assert (issued := served())
    on(first, "buoy move lb2")
    assert served() == issued
    on(first, "certbot renew --force-renewal --no-random-sleep-on-renew")
    assert (renewed := served()) and renewed != issued
    await_status(first)
