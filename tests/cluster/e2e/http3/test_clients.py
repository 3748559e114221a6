"""Real clients download and upload over HTTP/3, also on a bad path."""
import json
import random
import select
import socket
import threading
from pathlib import Path

import pytest

from http3.balancer import PATTERN, PORT, Balancer, digest, frontend
from lab.system import ORIGINALS, REPOSITORY, WORK, run, sh

BODY, INNER = PATTERN[:3_000_000], 5001
SITE = f"https://site:{PORT}"
# It sends back what it has received, so one digest covers both directions.
PAGE = f"""<body><script>
const get = new XMLHttpRequest(), post = new XMLHttpRequest();
get.open("GET", "/{len(BODY)}", false); get.overrideMimeType("text/plain; charset=x-user-defined"); get.send();
post.open("POST", "/", false); post.send(Uint8Array.from(get.responseText, c => c.charCodeAt(0)));
document.body.innerText = post.responseText;
</script>"""


def relay(outside, loss, rebinds):
    """A NAT that loses datagrams both ways, or takes a new port in the middle of each transfer."""
    chance, insides, clients, count = random.Random(1), {}, {}, 0
    while True:
        for ready in select.select([outside, *clients], [], [])[0]:
            data, sender = ready.recvfrom(2048)
            count += 1
            if chance.random() < loss:
                continue
            if ready is not outside:
                outside.sendto(data, clients[ready])
                continue
            if sender not in insides or (rebinds and count > 1500):
                insides[sender], count = socket.socket(type=socket.SOCK_DGRAM), 0
                clients[insides[sender]] = sender
            insides[sender].sendto(data, ("127.0.0.1", INNER))


def curl():
    command = ["env", f"NEWEST_PROGRAM={ORIGINALS}/usr/bin/curl", REPOSITORY / "tests/tools/newest.sh",
               "-sS", "--http3-only",
               "--noproxy", "*", "--resolve", f"site:{PORT}:127.0.0.1", "--cacert", "site.pem", "--cert", "client.pem"]
    run([*command, "-o", "body", f"{SITE}/{len(BODY)}"])
    return run([*command, "--data-binary", "@body", SITE])


def ngtcp2(*options):
    command = ["gtlsclient", "-q", "--exit-on-all-streams-close", "--download=.", "--key=client.pem",
               "--cert=client.pem", *options, "127.0.0.1", str(PORT)]
    run([*command, f"{SITE}/{len(BODY)}"])
    run([*command, "-m", "POST", "-d", str(len(BODY)), f"{SITE}/digest"])
    return Path("digest").read_text()


def chromium(quic=True):
    home = WORK / f"browser-{quic}"
    key = sh(f"""mkdir -p {home}/Default {home}/.pki/nssdb; certutil -N --empty-password -d sql:{home}/.pki/nssdb
        openssl pkcs12 -export -in client.pem -passout pass:x -out client.p12
        pk12util -i client.p12 -W x -d sql:{home}/.pki/nssdb >&2
        openssl pkey -in site.pem -pubout -outform der | openssl dgst -sha256 -binary | base64""").strip()
    choice = {"auto_select_certificate": {f"{SITE},*": {"setting": {"filters": [{}]}}}}
    (home / "Default/Preferences").write_text(json.dumps({"profile": {"content_settings": {"exceptions": choice}}}))
    return run(["env", f"HOME={home}", f"TMPDIR={home}", "chromium", "--headless", "--no-sandbox", "--disable-gpu",
                f"--user-data-dir={home}", "--no-proxy-server", "--disable-background-networking",
                "--host-resolver-rules=MAP site 127.0.0.1, MAP * ~NOTFOUND",
                f"--origin-to-force-quic-on=site:{PORT}" if quic else "--disable-quic",
                f"--ignore-certificate-errors-spki-list={key}", "--dump-dom", f"{SITE}/page"])


def test_chromium_shows_its_certificate_only_over_tcp():
    """docs/http3.md warns of this."""
    verify = "verify optional ca-file client.pem"
    with Balancer(frontend(PORT, verify, f"bind :{PORT} ssl crt site.pem {verify}\n"
                           "http-request return content-type text/plain lf-string %[req.ver]:%[ssl_c_used]")):
        assert ">2.0:1<" in chromium(quic=False)
        assert ">3.0:0<" in chromium()


@pytest.mark.parametrize("client, case", [
    (client, case) for client in (curl, ngtcp2, chromium)
    for case in ("plain", "loss", "rebinding", "certificate", "retry") if (client, case) != (chromium, "certificate")])
def test_transfer(client, case):
    Path("page").write_text(PAGE)
    if is_relayed := case in ("loss", "rebinding"):
        (outside := socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", PORT))
        threading.Thread(target=relay, args=(outside, 0.1 * (case == "loss"), case == "rebinding"), daemon=True).start()

    # No client begins with that curve, so TLS asks for a second hello too.
    options = {"certificate": "verify required ca-file client.pem", "retry": "quic-force-retry curves P-384"}
    page = "http-request return content-type text/html file page if { path /page }"
    with Balancer(frontend(INNER if is_relayed else PORT, options.get(case, ""), page)) as balancer:
        assert digest(BODY) in client()
        assert case != "rebinding" or balancer.metric("migrations_total") >= 2
        assert balancer.metric("protocol_errors_total") == 0


@pytest.mark.parametrize("option, metric", [
    ("--key-update=100ms", "sent_datagrams"), ("--change-local-addr=100ms", "migrations"),
    ("--version=0x1a2a3a4a --preferred-versions=v1", "version_negotiations")], ids=["key", "address", "version"])
def test_client_changes(option, metric):
    with Balancer() as balancer:
        assert ngtcp2(*option.split(), "--delay-stream=500ms") == digest(BODY)
        assert balancer.metric(f"{metric}_total") >= 2


def test_example_leads_from_tcp_to_quic():
    example = (REPOSITORY / "examples/http3/haproxy.cfg").read_text()
    with Balancer(example, CERTIFICATE="site.pem"):
        command = ["env", f"NEWEST_PROGRAM={ORIGINALS}/usr/bin/curl", REPOSITORY / "tests/tools/newest.sh", "-sSfk",
                   "--noproxy", "*", "-w", "%{http_version} %header{alt-svc}", "https://localhost/0"]
        assert run(command) == '2 h3=":443"; ma=3600'
        assert [run([*command, "--http3-only", family])[0] for family in ("-4", "-6")] == ["3", "3"]
