"""docs/kubernetes.md with the real programs, and then six events. The commands are read from that page."""
import re
import textwrap
import time

import pytest

from lab.kubernetes import kubeadm
from lab.system import REPOSITORY, require

BLOCKS = [textwrap.dedent(block) for block in
          re.findall(r"(?m)(?:^    .*\n)+", (REPOSITORY / "docs/kubernetes.md").read_text())]
BUOY, API_SERVER = r"\S*buoy kubernetes run", "kube-apiserver"


def block(part):
    return next(block for block in BLOCKS if part in block)


def follow(node, part, about="cp1"):
    commands = re.split(r"(?<!\\)\n", block(part).replace("cp1", about).strip())
    return "".join(node.shell(command, 500) for command in commands)


def await_restart(site, node, pattern, command):
    before = site.pids(node, pattern)
    node.shell(command)
    require(150, lambda: set(site.pids(node, pattern)) - set(before), f"{pattern} runs again", 1)


def planned_move(site, node):
    follow(node, "node standby", node.name)
    time.sleep(5)
    assert site.active() is not node
    follow(node, "node online", node.name)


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
        install(site)
        problems = [f"{event.__name__}: {problem}" for event in
                    (planned_move, manifest_edit, api_server_restart, reboot, power_cut, etcd_stall)
                    for problem in undergo(site, event, record_property)]
        assert not problems, "\n".join(problems)
    finally:
        site.save_logs()


def install(site):
    first, *others = site.nodes
    follow(first, "buoy kubernetes manifest")
    for node in site.nodes:
        node.write("/root/buoy.yaml", first.file("/root/buoy.yaml").read_text())
        follow(node, "images import")
    follow(first, "kubeadm init")
    for node in others:
        follow(node, "kubeadm join")
    site.add_clients()
    site.await_ready()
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
