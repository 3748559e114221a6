"""
Three booted machines for the real kubeadm, kubelet, containerd, etcd and kube-proxy. Their segment has no way out, and
their /proc/sys is read-only but for net. A privileged pod could write there, so none runs.
"""
import base64
import os
import re
from pathlib import Path

from ..container import Container, debian, layer, once
from ..machine import Machine
from ..network import Host, Switch
from ..system import CACHE, LOGS, PROGRAM, REPOSITORY, WORK, each, require, sh
from .clients import Clients, Endpoint, client_context

HERE, VERSION, ADDRESS = Path(__file__).parent, "1.34.3", "192.168.4.20"
# For this closed segment only.
TOKEN, CERTIFICATE_KEY = "abcdef.0123456789abcdef", "0" * 64
NODE = """apiVersion: kubeadm.k8s.io/v1beta4
nodeRegistration: {imagePullPolicy: Never, ignorePreflightErrors: [SystemVerification, NumCPU]}
patches: {directory: /root/patches}
"""
JOIN = NODE + f"""kind: JoinConfiguration
discovery: {{bootstrapToken: {{apiServerEndpoint: "{ADDRESS}:6443", token: {TOKEN}, unsafeSkipCAVerification: true}}}}
controlPlane: {{certificateKey: "{CERTIFICATE_KEY}"}}
"""
INIT = NODE + f"""kind: InitConfiguration
bootstrapTokens: [{{token: {TOKEN}}}]
certificateKey: "{CERTIFICATE_KEY}"
skipPhases: [addon]
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
protectKernelDefaults: true
cgroupDriver: cgroupfs
cgroupsPerQOS: false
failSwapOn: false
oomScoreAdj: 0
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
imageMinimumGCAge: 10s
imageMaximumGCAge: 20s
evictionHard: {{nodefs.available: 0%, imagefs.available: 0%}}
---
kubernetesVersion: v{VERSION}
imageRepository: localhost
encryptionAlgorithm: ECDSA-P256
dns: {{disabled: true}}
proxy: {{disabled: true}}
etcd:
  local:
    imageTag: 3.5.16
    extraArgs: [{{name: heartbeat-interval, value: "300"}}, {{name: election-timeout, value: "3000"}}]
"""
POD = """apiVersion: v1
kind: Pod
metadata: {name: client}
spec: {containers: [{name: client, image: "localhost/pause:3.10.1", command: [sleep, "777777"]}]}
"""


def runtime() -> Path:
    return layer(CACHE / "kubernetes-runtime", """printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d
        chmod +x /usr/sbin/policy-rc.d; apt-get update; apt-get install -y --no-install-recommends \
        containerd runc containernetworking-plugins iptables conntrack busybox-static
        systemctl --root=/ disable containerd""")


def programs() -> Path:
    """The first call must be outside a sandbox."""
    return once(CACHE / f"kubernetes-{VERSION}-containerd",
                f"mount -t proc proc /proc; {HERE}/fetch.sh {VERSION} {runtime()}/usr/bin/busybox {debian()}") / "bin"


def image(program: Path, version: str = "") -> Path:
    """The archive, as `./buoy package` makes it."""
    version = version or re.findall(r"\d+\.\d+\.\d+", sh(f"'{program}' --version"))[0]
    archive = WORK / f"buoy_{version}.oci.tar.gz"
    sh(f"LEVEL=1 bash '{REPOSITORY}/packaging/image.sh' '{program}' {version} amd64 {archive}")
    return archive


class Site:
    """The machines are up and have the program. `cluster` is the manual's part of kubeadm.yaml."""

    def __init__(self, cluster: str) -> None:
        os.environ["SYSTEMD_NSPAWN_API_VFS_WRITABLE"] = "network"
        self.switch, self.outside, self.endpoint = Switch(), Host("outside"), Endpoint(ADDRESS, client_context())
        self.switch.plug(self.outside, "eth0", "192.168.4.1/24")
        self._init = INIT + cluster
        self.nodes = [Container(f"cp{n}", n, self._wire, [runtime()]) for n in (1, 2, 3)]
        each(self._prepare, self.nodes)

    def _wire(self, node: Machine) -> None:
        self.switch.plug(node, "eth0", f"192.168.4.2{node.number}/24", mac=f"02:00:00:00:04:0{node.number}")
        node.ip("route add default via 192.168.4.1")
        node.forward()

    def _prepare(self, node: Container) -> None:
        node.options += ["--capability=CAP_BPF,CAP_PERFMON,CAP_IPC_LOCK", "--system-call-filter=@keyring",
                         f"--bind-ro={programs()}:/opt/k8s", f"--bind-ro={HERE}:/opt/lab",
                         f"--bind-ro={PROGRAM}:/usr/bin/buoy"]
        # No overlay can be another one's upper directory.
        for name in "containerd", "kubelet":
            (node.disk / name).mkdir()
            node.options.append(f"--bind={node.disk / name}:/var/lib/{name}")
        node.write("/root/kubeadm.yaml", self._init if node.number == 1 else JOIN)
        node.power_on()
        require(120, lambda: re.match("running|degraded", node.attempt("systemctl is-system-running")[1]), "it boots")
        node.shell(f"/opt/lab/node.sh prepare {node.number}")

    def add_clients(self) -> None:
        """After kubeadm: kube-proxy, a pod on each node, and the administrator's certificate."""
        for node in self.nodes:
            node.write("/etc/kubernetes/manifests/client.yaml", POD)
            node.shell("systemctl enable --now kube-proxy")
        parts = re.findall(r"client-\w+-data: (.*)", self.nodes[0].file("/etc/kubernetes/admin.conf").read_text())
        (pem := WORK / "admin.pem").write_bytes(b"".join(map(base64.b64decode, parts)))
        self.endpoint.tls.load_cert_chain(pem)

    def pids(self, node: Machine, pattern: str) -> list[int]:
        return [pid for pid, command in node.processes().items() if re.match(pattern, command)]

    def active(self) -> Container:
        return require(20, lambda: [node for node in self.nodes if node.is_on()
                                    and f" {ADDRESS}/" in node.run("ip", "address")], "a node is active")[0]

    def await_ready(self) -> None:
        def is_ready() -> bool:
            status = self.nodes[0].attempt("kubectl -n kube-system exec buoy-cp1 -- crm status")[1]
            (LOGS / "status.log").write_text(status)
            return "Online: [ cp1 cp2 cp3 ]" in status and "Slow Failover" not in status

        require(240, lambda: {self.endpoint.server(self.outside) for _ in range(6)} == {"cp1", "cp2", "cp3"},
                "all API servers get requests", 2)
        require(120, is_ready, "a standby is ready", 2)

    def _pod(self, node: Machine) -> Host:
        pid = require(90, lambda: self.pids(node, "sleep 777777"), f"the pod on {node.name} runs", 1)[0]
        (pod := Host(f"pod{node.number}")).join(f"/proc/{node.init()}/root/proc/{pid}/ns/net")
        return pod

    def clients(self) -> Clients:
        places: dict[Host, str] = {self.outside: ""}
        places |= {host: node.name for node in self.nodes for host in (node, self._pod(node))}
        return Clients(self.endpoint, places)

    def save_logs(self) -> None:
        for node in self.nodes:
            node.save_journal()
            logs = sorted(node.root.glob("var/log/pods/*_buoy-*/buoy/*.log"), key=lambda log: log.stat().st_mtime)
            (LOGS / f"{node.name}-buoy.log").write_text("".join(log.read_text() for log in logs))
