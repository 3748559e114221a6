#!/usr/bin/env bash
# What mock.py does, with etcd, two kube-apiservers and the example's manifest: real.sh FOLDER ADDRESS PROGRAMS.
# Run it in a host of the lab. After a line on stdin the first server hangs.
set -euo pipefail
manifest="$(cd "$(dirname "$0")/../../.." && pwd)/examples/kubernetes/buoy-witness.yaml"
cd "$1"; address="$2"; PATH="$3:$PATH"
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
trap 'kill -KILL $(jobs -p)' EXIT
soon() { until "$@" >>tries.log 2>&1; do [ $SECONDS -lt 240 ] || { tail -n 5 ./*.log >&2; exit 1; }; sleep 2; done; }

echo 'admin,admin,1,system:masters' >tokens
cat >config <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{"name": "c", "user": {"token": "admin"}}],
 "clusters": [{"name": "c", "cluster": {"server": "https://$address:6443", "certificate-authority": "server.crt"}}],
 "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}
END
k() { kubectl --kubeconfig config --cache-dir cache -n kube-system "$@"; }
etcd --data-dir etcd >etcd.log 2>&1 &
for port in 6444 6443; do
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address "$address" --advertise-address "$address" \
    --secure-port $port --tls-cert-file server.crt --tls-private-key-file server.key --token-auth-file tokens \
    --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer lab \
    --service-account-key-file server.crt --service-account-signing-key-file server.key >$port.log 2>&1 &
  first=$!
  soon k --server "https://$address:$port" get --raw /readyz
done
kube-controller-manager --kubeconfig config --controllers serviceaccount-token --leader-elect=false --secure-port 0 \
  --service-account-private-key-file server.key --root-ca-file server.crt >manager.log 2>&1 &
soon k apply -f "$manifest"
has_token() { k get secret buoy-witness -o json >secret.json && grep -q '"token"' secret.json; }
soon has_token
echo ready
while read -r; do kill -STOP "$first"; echo hangs; done
