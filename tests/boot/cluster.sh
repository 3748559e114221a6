# shellcheck shell=bash disable=SC2154,SC2034 # run.sh sets and reads the variables
# A running cluster of either kind of installation, and the names in which the two differ.
if [ "$kind" = files ]; then
  # shellcheck source=/dev/null
  . "$root/tests/boot/files.sh"
  address=virtual-ip-resource balancer=haproxy-resource server=kube-mast01 stats=admin:admin@192.168.4.20:32700
else
  # shellcheck source=/dev/null
  . "$root/tests/boot/init.sh"
  address=address balancer=haproxy server=cp1 stats=127.0.0.1:8404 url=https://192.168.4.20:6443/readyz
  for i in 1 2 3; do
    ip -n "$lan" addr add "192.168.4.2$i/27" dev lan
    serve apiserver "cp$i" "192.168.4.2$i:6443"
  done
  for each in "${nodes[@]}"; do
    sed -n '/^    listen kubernetes/,/^$/s/^    //p' "$root/docs/tutorial.md" \
      >>"$work/$each/root/etc/haproxy/haproxy.cfg"
  done
  on hapx-node01 "crm resource reload haproxy"
fi
named() { # named COMMAND: a command of the manual, with this cluster's resource names (operate.md)
  sed -E "s/ address( |\$)/ $address\\1/; s/ haproxy\$/ $balancer/" <<<"$1"
}
until_true 60 "both nodes are online" online
until_true 60 "the address answers" answers
idle hapx-node01
