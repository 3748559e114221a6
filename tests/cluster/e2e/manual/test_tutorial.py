"""docs/tutorial.md, word for word: each output that it shows must appear. kubectl is real, and its servers are not."""
import json
import re
import sys
import textwrap

from lab.manual.pages import await_status
from lab.manual.site import HEALTH, INSTALL, SERVERS, UNPACK, boot, on, shows
from lab.stack import HAPROXY_CFG
from lab.system import LOGS, REPOSITORY, WORK, require, sh

AS_IN_THE_MANUAL, PODS = True, LOGS / "kubectl.log"


def block(section, number):
    """An indented block of the page."""
    text = (REPOSITORY / "docs/tutorial.md").read_text().split(f"\n## {section}.")[1].split("\n## ")[0]
    return textwrap.dedent(re.findall(r"(?m)(?:^    .*\n+)+", text)[number - 1])


def assert_shown(section, number, output):
    for line in block(section, number).splitlines():
        assert line in output


def watch_continues():
    """kubectl never reconnects, so new lines come over its first connection."""
    before = PODS.read_text().count("pod-")
    require(30, lambda: PODS.read_text().count("pod-") > before + 5, "the watch continues")


def test_tutorial(site):
    follow(site, INSTALL)


def test_tutorial_from_the_archive(site):
    follow(site, f"{UNPACK} && ./buoy install --prefix /usr/local")


def follow(site, install):
    sh(f"""cd {WORK}; touch {PODS}; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes \
        -addext subjectAltName=DNS:kubernetes -keyout server.key -out server.crt""")
    site.servers.spawn(sys.executable, REPOSITORY / "tests/cluster/kubernetes/pods.py", WORK, *SERVERS)
    (WORK / "kubeconfig").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{"name": "c", "user": {"token": "t"}}],
        "clusters": [{"name": "c",
                      "cluster": {"server": f"https://{SERVERS[0]}:6443", "certificate-authority": "server.crt"}}],
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}))

    assert_shown(2, 2, site.with_init(block(2, 1).strip(), install))
    first, second = site.nodes
    assert_shown(2, 5, await_status(first).string)
    await_status(first, "3 of 3 up")
    assert site.responds(HEALTH)
    assert "not checked" not in on(first, block(2, 6).strip())

    on(first, f"sed -i s,/health$,/alive, {HAPROXY_CFG}", block(3, 1).strip() + " --yes")
    alive = HEALTH.replace("health", "alive")
    assert site.responds(alive)

    site.client.spawn("sh", "-c", f'env -i PATH="$PATH" HOME={WORK} KUBECONFIG={WORK}/kubeconfig >{PODS} {block(4, 1)}')
    watch_continues()
    shows(first, "crm status", "Protected Connections")

    standby, status = block(5, 1).strip().splitlines()
    on(first, standby)
    assert_shown(5, 2, first.attempt(status)[1])
    watch_continues()
    on(first, block(5, 3).strip())
    assert site.owners() == [second]

    second.cut_power()
    watch_continues()
    await_status(first, "(?s)clients are served by lb1.*Last event[^\n]*lb2 was lost")
    shows(first, "buoy history", f"{second.name} was lost")
    boot(second)
    assert site.settle(alive) is first
    watch_continues()
    shows(first, "buoy check", "with address early")
