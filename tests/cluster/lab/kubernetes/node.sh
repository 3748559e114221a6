#!/usr/bin/env bash
# Runs on a machine of the lab.
#   prepare NUMBER    what the packages of containerd and kubelet would do
#   boot NUMBER       before kubelet: covers the host's sysctls, and lays a pod network as flannel does
set -euo pipefail
[ ! -w /proc/sys/vm/swappiness ] || { echo "kubelet could change the host's sysctls" >&2; exit 1; }
n=$2
case $1 in
prepare)
  mkdir -p /etc/kubernetes/manifests /etc/cni/net.d /root/{patches,.kube} /etc/systemd/system/containerd.service.d
  ln -s /opt/k8s/kube* /usr/local/bin/; ln -s /etc/kubernetes/admin.conf /root/.kube/config
  ln -sf /opt/k8s/{ctr,containerd*} /usr/bin/
  echo 127.0.0.1 localhost >/etc/hosts
  printf '[Service]\nExecStartPre=\nOOMScoreAdjust=0\n' >/etc/systemd/system/containerd.service.d/lab.conf
  cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:3.10.1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
END
  cat >/etc/cni/net.d/10-lab.conflist <<END
{"cniVersion": "0.4.0", "name": "lab", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
 "mtu": 1450, "ipam": {"type": "host-local", "subnet": "10.244.$n.0/24"}}]}
END
  cat >/etc/systemd/system/kubelet.service <<END
[Unit]
After=containerd.service
StartLimitIntervalSec=0
[Service]
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStartPre=$0 boot $n
ExecStart=/opt/k8s/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --enforce-node-allocatable= \
  --kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml \$KUBELET_KUBEADM_ARGS
Restart=always
RestartSec=3
[Install]
WantedBy=multi-user.target
END
  # Not as a privileged pod, which could write to /proc/sys.
  cat >/etc/systemd/system/kube-proxy.service <<END
[Service]
ExecStart=/opt/k8s/kube-proxy --kubeconfig /etc/kubernetes/admin.conf --cluster-cidr 10.244.0.0/16 \
  --conntrack-max-per-core 0 --oom-score-adj 0 --proxy-mode $([ "$n" = 2 ] && echo nftables || echo iptables)
[Install]
WantedBy=multi-user.target
END
  # No probe may kill a server on a busy host.
  for c in etcd kube-{apiserver,controller-manager,scheduler}; do
    echo "spec: {volumes: [{name: k8s, hostPath: {path: /opt/k8s}}], containers: [{name: $c, livenessProbe: null,
 startupProbe: null, readinessProbe: null, volumeMounts: [{name: k8s, mountPath: /opt/k8s, readOnly: true}]}]}" \
      >"/root/patches/$c.yaml"
  done
  systemctl daemon-reload; systemctl enable -q kubelet; systemctl enable -q --now containerd
  ctr -n k8s.io images import /opt/k8s/image.tar ;;
boot)
  [ ! -e /dev/kmsg ] || exit 0
  ln -s null /dev/kmsg
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
      kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run); echo "${setting#*=}" >"$file"; mount --bind "$file" "/proc/sys/${setting%=*}"
  done
  ip link add flannel.1 address "02:00:00:00:05:0$n" up type vxlan id 1 local "192.168.4.2$n" dev eth0 dstport 8472
  ip address add "10.244.$n.0/32" dev flannel.1
  for other in 1 2 3; do
    [ "$other" != "$n" ] || continue
    ip neighbour add "10.244.$other.0" lladdr "02:00:00:00:05:0$other" dev flannel.1
    bridge fdb replace "02:00:00:00:05:0$other" dev flannel.1 dst "192.168.4.2$other"
    ip route add "10.244.$other.0/24" via "10.244.$other.0" dev flannel.1 onlink
  done
  iptables -t nat -A POSTROUTING -s 10.244.0.0/16 ! -d 10.244.0.0/16 -j MASQUERADE --random-fully ;;
esac
