"""The web tutorial's pair with the real certbot, as docs/tls.md has it, and its backup. Pebble is the authority."""
import re
import shutil

from lab.manual import images
from lab.manual.pages import await_status, blocks, follow
from lab.manual.site import FLOATING, SERVERS, on
from lab.stack import HAPROXY_CFG
from lab.system import REPOSITORY, certificate, require

IMAGE, AS_IN_THE_MANUAL, BACKUP = images.with_certbot, True, "/root/buoy-backup.tar.gz"


def test_certbot_and_restore(site):
    def served():
        output = site.client.run("curl", "-skm3", "--noproxy", "*", "-o/dev/null", "-w%{http_code} %{certs}",
                                 f"https://{FLOATING}/echo/0", check=False)
        return output.startswith("200") and "Pebble" in output and output

    (_, tutorial, _), (frontend, order) = blocks("Add the site"), blocks("With certbot")
    site.serve()
    authority = site.servers.spawn("bash", REPOSITORY / "tests/balancer/authority.sh", FLOATING)
    assert authority.stdout.readline() == "up\n"
    site.with_init()
    first, second = site.nodes
    on(first, "apt install certbot")
    first.write("/etc/letsencrypt/cli.ini", f"server = https://{SERVERS[0]}:14000/dir\nno-verify-ssl\nagree-tos\n"
                "register-unsafely-without-email\nnon-interactive\n")
    first.write("/etc/haproxy/site.pem", certificate("site"), 0o600)
    first.write(HAPROXY_CFG, re.sub(r"frontend http(\n  .*)+", "\n".join(frontend), "\n".join([*tutorial, ""])))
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
