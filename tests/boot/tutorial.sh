# shellcheck shell=bash disable=SC2154,SC2034 # run.sh sets and reads the variables
# docs/tutorial.md, then the manual's commands that name the resources of buoy init. client.py stands in for kubectl.
# shellcheck source=/dev/null
. "$(dirname "${BASH_SOURCE[0]}")/init.sh"
first=hapx-node01
active_is() {
  idle $first
  [ "$(holder)" = "$1" ] || { say "the address is held by '$(holder)', expected $1"; exit 1; }
}
until_true 60 "both nodes are online" online
until_true 60 "the health page answers" answers
says $first "Started hapx-node01" "crm status"

say "--- the API servers"
for i in 1 2 3; do
  ip -n "$lan" addr add "192.168.4.2$i/27" dev lan
  serve apiserver "cp$i" "192.168.4.2$i:6443"
done
for n in "${nodes[@]}"; do
  sed -n '/^    listen kubernetes/,/^$/s/^    //p' "$root/docs/tutorial.md" >>"$work/$n/root/etc/haproxy/haproxy.cfg"
done
on $first "haproxy -c -f /etc/haproxy/haproxy.cfg"
on $first "crm resource reload haproxy"
url=https://192.168.4.20:6443/readyz
until_true 60 "an API server answers" answers

say "--- planned moves"
load 192.168.4.20
on $first "crm node standby hapx-node01"; active_is hapx-node02
on $first "crm node online hapx-node01"; active_is hapx-node02
on $first "crm resource move address hapx-node01"; active_is hapx-node01
on $first "crm resource move address hapx-node02"; active_is hapx-node02
on $first "crm resource clear address"; active_is hapx-node02
unload

say "--- status and settings"
on $first "buoy history"
says $first "address runs on hapx-node02" "buoy explain address"
says $first "with address early" "buoy check"
on $first "crm resource param address set protection on"
on $first "crm resource param address set protection auto"
on $first "crm resource param address set early_takeover false"
on $first "crm resource param address set early_takeover true"
