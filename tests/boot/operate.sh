# shellcheck shell=bash disable=SC2154 # run.sh and cluster.sh set the variables
# docs/maintenance.md and docs/status.md, while a client makes requests.
# shellcheck source=/dev/null
. "$root/tests/boot/cluster.sh"
first=hapx-node01
active_is() {
  idle $first
  [ "$(holder)" = "$1" ] || { say "the floating IP is on '$(holder)', expected $1"; exit 1; }
}
load 192.168.4.20
for n in "${nodes[@]}"; do inside "$n" "sed -i 's/stats enable/&\n  stats refresh 5s/' /etc/haproxy/haproxy.cfg"; done
on $first "haproxy -c -f /etc/haproxy/haproxy.cfg"
on $first "$(named "crm resource reload haproxy")"
on $first "systemctl reload buoy"
on $first "crm node standby hapx-node01"; active_is hapx-node02
on $first "buoy drain"
on $first "crm node online hapx-node01"; active_is hapx-node02
on $first "$(named "crm resource move address hapx-node01")"; active_is hapx-node01
on $first "$(named "crm resource move address hapx-node02")"; active_is hapx-node02
on $first "$(named "crm resource clear address")"; active_is hapx-node02
unload

on $first "buoy history"
says $first "$address runs on hapx-node02" "$(named "buoy explain address")"
says $first "with $address early" "buoy check"
on $first "crm cluster health"
on $first "$(named "crm resource param address set protection on")"
on $first "$(named "crm resource param address set protection auto")"
on $first "$(named "crm resource param address set early_takeover false")"
on $first "$(named "crm resource param address set early_takeover true")"
