"""Buoy's own commands in the pod. The API servers are stand-ins."""
import random
import re

from lab.kubernetes.clients import Clients
from lab.kubernetes.kubeadm import image
from lab.kubernetes.standin import Site
from lab.machine import TIMED_OUT
from lab.system import PROGRAM, WORK, require, sh

IN_POD = "env BUOY_POD=1 chroot /image buoy"
WORK_THERE = ["status --wait", "apply", "diff", "revisions", "reload", "server drain cp2", "server ready cp2",
              "alert list", "node standby",
              "node online", "move", "address list", "probe list", "backup - >b", "restore --print-cib - <b",
              "explain tcp://127.0.0.1:8443",
              "history", "explain address", "drill --yes", "metrics", "report /tmp/report", "drain", "crm status",
              "kubernetes ready", "balancer -c -f /etc/haproxy/haproxy.cfg", "cluster --test", "help", "check", "top"]
KEEP_RUNNING = ["console", "witness"]
REFUSED = {
    "address add 192.168.4.25": "manifest", "node remove cp2": "manifest", "restore - <b": "manifest",
    "scale out": "manifest", "init": "manifest", "invite": "manifest", "join 192.168.4.22 CODE": "manifest",
    "install --prefix /usr": "manifest", "uninstall": "manifest", "demo": "outside the pod",
}
OTHERS = ["disconnect 192.168.4.1", "migrate", "cloud-init cp1", "traffic", "site list",
          "block 203.0.113.0/24 --for 1m", "unblock 203.0.113.0/24", "deploy none --each true --dry-run"]


class ImageSite(Site):
    """Each daemon has only the image's files. It shares /run with its machine, whose tools the lab uses."""

    def __init__(self):
        sh(f"mkdir {WORK}/image; tar -xzf {image(PROGRAM)} -C {WORK}/image")
        self.layer = max(WORK.glob("image/blobs/*/*"), key=lambda blob: blob.stat().st_size)
        super().__init__()

    def start(self, node):
        sh(f"mkdir {node.file('/image')}; tar -xf {self.layer} -C {node.file('/image')}")
        node.shell("for d in dev proc sys run etc/buoy; do mount --rbind --mkdir /$d /image/$d; done")
        node.enable("buoy", f"exec {IN_POD} kubernetes run {self.options}")


def test_every_command_in_the_image():
    node, wrong = ImageSite().nodes[0], []

    def run(command, is_right=lambda status, said: True, seconds=90):
        status, said = node.attempt(f"{IN_POD} {command}", seconds)
        print(line := f"buoy {command}: {status}: {said[:300]!r}", flush=True)
        if re.search("Unhandled exception|\n +at ", said) or not is_right(status, said):
            wrong.append(line)

    names = set(re.findall(r"(?m)^  buoy ([a-z][a-z-]+) ", node.shell(f"{IN_POD} help")))
    assert names == {command.split()[0] for command in [*WORK_THERE, *KEEP_RUNNING, *REFUSED, *OTHERS]}
    for command in WORK_THERE:
        run(command, lambda status, _: status == 0)
    for command in KEEP_RUNNING:
        run(command, lambda status, _: status == TIMED_OUT, 2)
    for command in OTHERS:
        run(command)

    node.write("/image/noise", random.Random(1).randbytes(4096))
    for name in sorted(names - {"crm", "balancer", "uninstall"}):
        options = re.findall(r"(--[a-z-]+)[ ,]+<?(?:FILE|DIR)", node.shell(f"{IN_POD} help {name}"))
        for option in "", *sorted(set(options)):
            for argument in "''", "/noise":
                run(f"{name} {option} {argument}", seconds=3)
    for command, advice in REFUSED.items():
        run(command, lambda status, said, advice=advice: status != 0 and advice in said, 10)
    assert not wrong, "\n".join(wrong)


def test_drain_of_servers_that_give_401():
    """Clients then use the lines that track another backend's."""
    site = Site()
    node = site.active()
    for server in site.servers.values():
        server.readyz = 401
    require(20, lambda: not re.search(r"kubernetes/cp\d .* UP", node.shell("buoy server list")), "none is ready")
    clients = Clients(site.endpoint, {site.outside: ""})
    for name in "cp2", "kubernetes/cp2":
        status, said = node.attempt(f"buoy server drain {name} --wait --timeout 1")
        assert status == 2 and "connections of kubernetes/cp2-unknown" in said, said
        assert {site.endpoint.server(site.outside) for _ in range(6)} == {"cp1", "cp3"}
        node.shell(f"buoy server ready {name} --timeout 20")
        require(10, lambda: site.endpoint.server(site.outside) == "cp2", "cp2 gets clients")
    assert not clients.finish().ended


def test_probe_in_the_image():
    """The tutorial's probe. The image has no authorities, and each start writes the pod's files again."""
    site = ImageSite()
    node, url = site.nodes[0], f"https://{site.address}:6443/readyz"

    def await_text(command, text):
        require(40, lambda: text in node.attempt(f"{IN_POD} {command}")[1], f"buoy {command} says '{text}'", 1)

    node.shell(f"{IN_POD} status --wait")
    assert "--insecure" in node.shell(f"! {IN_POD} probe add {url}")
    assert "passes on cp1 and cp2 and cp3" in node.shell(f"{IN_POD} probe add {url} --insecure")
    node.shell("systemctl restart buoy")
    await_text("probe list", "passes on cp1 and cp2 and cp3")
    for server in site.servers.values():
        server.readyz = 401
    await_text("status", "and got status 401")
    node.shell(f"{IN_POD} probe remove {url}")
    assert url not in node.shell(f"{IN_POD} probe list")
