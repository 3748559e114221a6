"""docs/kubernetes.md with the real programs: six events, and the procedures. The commands are read from that page."""
import re
import time
from pathlib import Path

import pytest

from lab import stack
from lab.kubernetes import kubeadm
from lab.kubernetes.clients import Clients, metrics
from lab.kubernetes.page import block, commands, follow
from lab.system import PROGRAM, require, sh

BUOY, API_SERVER = r"\S*buoy kubernetes run", "kube-apiserver"
PUT, STOP, START, CHECK = "images import", "--for=delete", "--for=create", "--for=condition"


def await_restart(site, node, pattern, command):
    before = site.pids(node, pattern)
    node.shell(command)
    require(150, lambda: set(site.pids(node, pattern)) - set(before), f"{pattern} runs again", 1)


def planned_move(site, node):
    follow(node, "node standby")
    time.sleep(5)
    assert site.active() is not node
    follow(node, "node online")


def manifest_edit(site, node):
    await_restart(site, node, BUOY, "sed s/100m/101m/ buoy.yaml >/etc/kubernetes/manifests/buoy.yaml")


def api_server_restart(site, node):
    await_restart(site, node, API_SERVER, f"kill {site.pids(node, API_SERVER)[0]}")


def reboot(site, node):
    node.shut_down()


def power_cut(site, node):
    node.cut_power()


def etcd_stall(site, _):
    for signal, seconds in ("STOP", 20), ("CONT", 0):
        for node in site.nodes:
            node.shell(f"kill -{signal} {site.pids(node, 'etcd ')[0]}")
        time.sleep(seconds)


@pytest.fixture
def site():
    return kubeadm.Site(block("controlPlaneEndpoint"))


@pytest.mark.limit(1800)
@pytest.mark.prepare(call=kubeadm.programs)
def test_kubeadm(site, record_property):
    try:
        install(site, release_of(PROGRAM))
        inspect(site)
        problems = [f"{event.__name__}: {problem}" for event in
                    (planned_move, manifest_edit, api_server_restart, reboot, power_cut, etcd_stall)
                    for problem in undergo(site, event, record_property)]
        assert not problems, "\n".join(problems)
    finally:
        site.save_logs()


def release_of(program):
    """Its manifest and its image's archive."""
    command = block("buoy kubernetes manifest").removeprefix("buoy").replace(">buoy.yaml", "")
    return sh(f"'{program}' {command}"), kubeadm.image(program)


def deliver(node, manifest, archive):
    node.shell("rm -f buoy_*")
    node.write("/root/buoy.yaml", manifest)
    node.write(f"/root/{archive.name}", archive.read_bytes())


def install(site, release):
    first, *others = site.nodes
    for node in site.nodes:
        deliver(node, *release)
        follow(node, PUT)
    follow(first, "kubeadm init")
    for node in others:
        follow(node, "kubeadm join")
    site.add_clients()
    site.await_ready()


def inspect(site):
    for node in site.nodes:
        follow(node, CHECK)
        assert "\nbuoy_up 1\n" in metrics(site.outside, f"192.168.4.2{node.number}")
        process = f"/proc/{site.pids(node, BUOY)[0]}"
        assert "BUOY_POD=1" in node.shell(f"cat {process}/environ")
        assert "sa.key" not in node.shell(f"cat {process}/mountinfo")
        assert node.shell(f"ls {process}/root/etc/kubernetes/pki").split() == ["ca.crt"]
        assert "Package: libssl3" in node.shell(f"cat {process}/root/var/lib/dpkg/status")
        follow(node, "CN=buoy-probe")
    first = site.nodes[0]
    assert "expects status 200" in follow(first, "probe add")
    first.shell(f"kubectl -n kube-system exec buoy-cp1 -- buoy probe remove https://{kubeadm.ADDRESS}:6443/readyz")
    assert "buoy cluster" in follow(first, " logs ")
    assert kubeadm.ADDRESS not in first.shell("kubectl get nodes -o wide")
    follow(first, "--distribution")
    first.shell("kubectl apply --dry-run=server -f buoy-k3s.yaml")


def undergo(site, event, record_property):
    """Returns what clients should not have noticed."""
    site.await_ready()
    clients, node = site.clients(), site.active()
    time.sleep(3)
    event(site, node)
    time.sleep(8)
    outcome = clients.finish([] if node.is_on() else [node.name], 40 if event is etcd_stall else 15)
    needless = outcome.needless([node.name] if event in (api_server_restart, reboot, power_cut) else [])
    record_property("figures", f"{event.__name__}: {outcome}; ended with both ends alive: {needless}")
    # A pod's connections through its own node are not protected, and drain only until the container ends.
    problems = [f"{watch} ended" for watch in needless if (event, watch.place) != (manifest_edit, f"pod{node.number}")]
    problems += [f"{watch} hangs" for watch in outcome.hanging] + [outcome] * (outcome.outage > 1)
    # Requests that are under way at a node's own API server end with that node.
    problems += outcome.failed if node.is_on() else []
    node.power_on()
    return problems


def prepare_procedures():
    kubeadm.programs()
    stack.release(stack.RELEASES[-1])


@pytest.mark.limit(2400)
@pytest.mark.prepare(call=prepare_procedures)
def test_procedures(site, record_property):
    """A client outside notices none of them, but for the end of the API server that is reset."""
    old, new = release_of(stack.release(stack.RELEASES[-1])), release_of(PROGRAM)
    first = site.nodes[0]
    try:
        import_unused_images(first)
        install(site, old)
        clients = Clients(site.endpoint, {site.outside: ""})
        upgrade(site, old, new)
        rotate_key(site)
        record_property("figures", f"upgrade and rotation: {(outcome := clients.finish())}")
        assert (outcome.failed, outcome.ended, outcome.hanging) == ([], [], [])

        # kubelet collects images every five minutes.
        require(600, lambda: "buoy:loose" not in first.shell("ctr -n k8s.io images ls -q"), "an image is deleted", 5)
        time.sleep(3)
        assert "buoy:pinned" in first.shell("ctr -n k8s.io images ls -q")

        clients, node = Clients(site.endpoint, {site.outside: ""}), site.active()
        reset(site, node)
        record_property("figures", f"reset: {(outcome := clients.finish())}")
        assert (outcome.needless([node.name]), outcome.hanging) == ([], [])
        assert outcome.outage < 1
        inspect(site)
    finally:
        site.save_logs()


def import_unused_images(node):
    """The first archive is not the manifest's, so its image is not pinned, and the manifest is not copied."""
    for version in "loose", "pinned":
        deliver(node, 'image: "localhost/buoy:pinned"', kubeadm.image(Path("/bin/true"), version))
        node.attempt(block(PUT))
        assert f"buoy:{version}" in node.shell("ctr -n k8s.io images ls -q")
        assert node.file("/etc/kubernetes/manifests/buoy.yaml").exists() == (version == "pinned")


def upgrade(site, old, new):
    """One node first runs the new image with the release's manifest, and goes back."""
    before, after = (archive.name.removesuffix(".oci.tar.gz").replace("_", ":") for _, archive in (old, new))
    trials = [(site.active(), release) for release in ((old[0].replace(before, after), new[1]), old)]
    for node, release in trials + [(node, new) for node in site.nodes]:
        deliver(node, *release)
        follow(node, PUT, "until kubectl")
        status, output = node.attempt(commands(node, CHECK), 200)
        # The one warning that the page allows.
        problems = set(re.findall(r"(?m)^(?:Warning|Critical) +(\S+ \S+)", output))
        assert not status or problems == {"Files differ"}, output
        version = node.shell(f"kubectl -n kube-system exec buoy-{node.name} -- buoy --version")
        assert (before if release is old else after).removeprefix("buoy:") in version
    follow(site.nodes[-1], CHECK)


def rotate_key(site):
    private = sh("openssl ecparam -name prime256v1 -genkey -noout")
    for node in site.nodes:
        node.write("/etc/kubernetes/pki/sa.key", private, 0o600)
        node.shell("cd /etc/kubernetes/pki; openssl pkey -in sa.key -pubout >>sa.pub")
    for node in site.nodes:
        follow(node, STOP, START, CHECK)
    time.sleep(3)
    for node in site.nodes:
        follow(node, "the new key")


def reset(site, node):
    """The node loses its stored key too. The further options of the join are those of the lab's kubeadm.yaml."""
    follow(node, STOP, "kubeadm reset")
    node.shell("rm -r /var/lib/buoy")
    other = next(other for other in site.nodes if other is not node)
    join = other.shell(commands(node, "--print-join-command")).splitlines()[-1]
    node.shell(f"{join} --patches /root/patches --ignore-preflight-errors SystemVerification,NumCPU", 500)
    follow(node, START, CHECK)
