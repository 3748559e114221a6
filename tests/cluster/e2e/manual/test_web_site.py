"""`buoy init --site` on new machines: the web tutorial word for word, its other two kinds of site, and mistakes."""
import socket
import ssl
import sys

from lab.browser import Chromium
from lab.manual import images
from lab.manual.pages import await_status, blocks, follow, site_file
from lab.manual.site import FLOATING, INSTALL, SERVERS, boot, invite, on, shows
from lab.receiver import Receiver
from lab.slips import authority
from lab.stack import HAPROXY_CFG
from lab.system import REPOSITORY, WORK, certificate, now, require

IMAGE, AS_IN_THE_MANUAL, NAME, PEM = images.with_certbot, True, "www.example.com", "/etc/haproxy/site.pem"
INIT = f"buoy init --site {NAME} --address {FLOATING} --server {SERVERS[0]}:8080"
TLS = f"{INIT} --cert fullchain.pem --key privkey.pem --no-invite"
SHOP = """from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
class Shop(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write("<title>Example shop</title>{X-Forwarded-For} by {X-Forwarded-Proto}"
                         .format_map(self.headers).encode())
    def log_message(self, *_):
        pass
ThreadingHTTPServer.handle_error = lambda *_: None
server = ThreadingHTTPServer(("", 8080), Shop)
print("up", flush=True)
server.serve_forever()
"""
# Debian's file has more settings, and no proxy either.
DEBIANS = "global\n\tdaemon\ndefaults\n\tmode\thttp\n\terrorfile 400 /etc/haproxy/errors/none.http\n"


def new_machines(site, count=2):
    assert site.servers.spawn(sys.executable, "-c", SHOP).stdout.readline() == "up\n"
    on(site.add(count), INSTALL)
    return site.nodes


def give_certificate(node, pem, chain=""):
    leaf, mark, key = pem.partition("-----BEGIN PRIVATE KEY")
    node.write("/root/fullchain.pem", leaf + chain)
    node.write("/root/privkey.pem", mark + key)


def page(site, url, *options):
    return site.client.run("curl", "-gskm3", "--noproxy", "*", *options, url, check=False)


def test_site_in_a_browser(site):
    """Four commands lead to a served, probed and alerting site. All trust the lab's authority."""
    ((init,), confirm, *_), ((probe,),) = blocks("Add the site"), blocks("Add a probe")
    first, second = new_machines(site)
    for node in site.nodes:
        node.write("/usr/local/share/ca-certificates/lab.crt", authority.root().read_text())
    on(site.nodes, "update-ca-certificates")
    give_certificate(first, authority.issue(name=NAME), authority.root().read_text())

    output = invite(first, init, second)
    assert "WARNING: the" not in output and "expects status 200 with the text 'Example shop'" in output
    receiver = Receiver(site.servers, SERVERS[0])
    on(first, probe, f"buoy alert add {receiver.url}")

    follow(first, confirm)
    await_status(second, rf"(?s)\AOK: .*{NAME}/ passes on lb1 and lb2")
    for node in site.nodes:
        assert node.file(HAPROXY_CFG).read_text() == site_file()
        assert node.file(PEM).stat().st_mode & 0o077 == 0

    chromium = Chromium(site.client, [f"--host-resolver-rules=MAP {NAME} {FLOATING}, MAP * ~NOTFOUND"],
                        trusted=authority.root())
    assert chromium.load("Page.navigate", url=f"http://{NAME}/cart")[1] == "192.168.4.30 by https"
    assert chromium.evaluate("[location.href, performance.getEntriesByType('navigation')[0].nextHopProtocol]") \
        == [f"https://{NAME}/cart", "h2"]

    with site.client.entered():
        slow = ssl._create_unverified_context().wrap_socket(socket.create_connection((FLOATING, 443), 30))
    began = now()
    slow.sendall(b"GET / HTTP/1.1\r\nhost: a\r\n")
    assert slow.recv(99).startswith(b"HTTP/1.1 408") and now() - began > 5

    first.cut_power()
    require(10, lambda: page(site, f"https://{FLOATING}/"), "lb2 serves")
    assert chromium.load("Page.reload")[1] == "192.168.4.30 by https"
    assert receiver.next(70)["state"] == "Warning"
    boot(first)
    await_status(first)
    assert receiver.next(70)["state"] == "Ok"


def test_site_with_acme(site):
    """Pebble has the name of Let's Encrypt on these machines, so the file is used as it was written."""
    def is_issued():
        return "Pebble" in page(site, f"https://{FLOATING}/", "-w%{certs}")

    host = "acme-v02.api.letsencrypt.org"
    first, second = new_machines(site)
    (WORK / "front.pem").write_text(authority.issue(name=host))
    for node in site.nodes:
        node.write("/usr/local/share/ca-certificates/lab.crt", authority.root().read_text())
    on(site.nodes, "update-ca-certificates", f"echo {SERVERS[0]} {host} >>/etc/hosts")
    pebble = site.servers.spawn("bash", REPOSITORY / "tests/balancer/authority.sh", FLOATING)
    assert pebble.stdout.readline() == "up\n"
    (WORK / "front.cfg").write_text(
        "defaults\n mode http\n timeout connect 9s\n timeout client 9s\n timeout server 9s\n"
        f"listen front\n bind :443 ssl crt {WORK}/front.pem\n http-request set-path /dir if {{ path /directory }}\n"
        " server pebble 127.0.0.1:14000 ssl verify none\n")
    site.servers.spawn("haproxy", "-db", "-f", WORK / "front.cfg")

    init = f"{INIT} --acme admin@example.com"
    output = invite(first, init, second)
    require(60, is_issued, "the certificate is issued")
    assert f"https://{NAME}/ passes on lb1" in output
    assert page(site, f"http://{FLOATING}/", "-w%{http_code}") == "301"
    await_status(first)
    assert "joined already" in on(first, init)
    on(first, "buoy move lb2")
    assert is_issued()

    # The certificate's file lacks a new name until the next start, and that is no reason to ask.
    on(second, f"sed -i 's/domains {NAME}/&,shop.example.com/' {HAPROXY_CFG}", "buoy apply")
    require(60, lambda: "DNS:shop.example.com" in page(site, f"https://{FLOATING}/", "-w%{certs}"), "it is reissued")
    assert "loses" not in on(second, f"echo '# a comment' >>{HAPROXY_CFG}", "buoy apply")


def test_plain_site_replaces_the_first_file_of_a_pair(site):
    """The floating IP is IPv6, and the pair was made without a site."""
    floating, site.ipv6 = "fd00:4::20", True
    site.client.ip("address add fd00:4::30/64 dev eth0 nodad")
    first, second = new_machines(site)
    invite(first, f"buoy init --address {floating} --node-address 192.168.4.11", second)
    await_status(first, "haproxy has no bind line")
    starter = second.file(HAPROXY_CFG).read_text()

    output = on(second, INIT.replace(FLOATING, floating) + f" {SERVERS[1]}:8081")
    assert f"WARNING: the server {SERVERS[1]}:8081 does not respond" in output
    assert output.count("WARNING: the server") == 1
    assert second.file(HAPROXY_CFG + ".before-init").read_text() == starter
    assert first.file(HAPROXY_CFG).read_text() == second.file(HAPROXY_CFG).read_text() != starter
    assert page(site, f"http://[{floating}]/").endswith("fd00:4::30 by http")
    shows(first, "buoy probe list", f"http://{NAME}/")


def test_mistakes_with_a_site_change_nothing(site):
    def files():
        return node.shell("find /etc/haproxy /etc/corosync /tmp/buoy-init* -type f 2>&- | sort | xargs -r md5sum")

    def is_refused(why, command=TLS):
        before = files()
        code, output = node.attempt(command)
        assert code == 1 and why in output and "Nothing was changed" in output and files() == before, output

    node, = new_machines(site, 1)
    node.write(HAPROXY_CFG, DEBIANS)
    node.write(HAPROXY_CFG + ".before-init", "earlier")
    root, good = authority.root().read_text(), authority.issue(name=NAME)
    is_refused("--cert is 'fullchain.pem': no such file")
    for why, pem, chain in (
            ("is for shop.test, and not for www.example.com", authority.issue(), root),
            ("fullchain.pem lacks its chain", good, ""),
            ("expired at", authority.issue(9 * authority.DAY, -authority.DAY, NAME), root)):
        give_certificate(node, pem, chain)
        is_refused(why)
    give_certificate(node, good, root)
    is_refused("needs --key", TLS.replace(" --key privkey.pem", ""))
    node.write("/root/other.pem", certificate("other").partition("-----BEGIN CERT")[0])
    is_refused("the private key does not belong to the certificate", TLS.replace("privkey", "other"))
    is_refused("where the balancer itself will listen", f"{TLS} --server 192.168.4.11:80")
    node.shell("systemd-run --unit other openssl s_server -www -accept 443 -cert /root/fullchain.pem -key "
               "/root/privkey.pem; until ss -ltn | grep :443; do sleep 0.1; done")
    is_refused("Address already in use")
    node.shell("systemctl stop other")

    # The service cannot start, so the first run ends after it has written the files.
    node.shell("systemctl mask buoy")
    assert node.attempt(TLS)[0] == 1 and node.file(PEM).exists()
    node.shell("systemctl unmask buoy")
    on(node, TLS)
    assert page(site, f"https://{FLOATING}/").endswith("by https")
    assert [node.file(f"{HAPROXY_CFG}.before-init{n}").read_text() for n in ("", ".2")] == ["earlier", DEBIANS]

    before = files()
    on(node, f"buoy probe add https://{NAME}/ --insecure --text by", TLS)
    shows(node, "buoy probe list", "with the text 'by'")
    assert files() == before
    give_certificate(node, authority.issue(name=NAME), root)
    is_refused(f"{PEM} exists with another certificate")
    give_certificate(node, good, root)
    node.shell(f"echo '# mine' >>{HAPROXY_CFG}")
    is_refused(f"{HAPROXY_CFG} exists, and is not what these options would write")
