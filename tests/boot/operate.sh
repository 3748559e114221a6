# docs/maintenance.md and docs/status.md on the example's cluster, while a client asks.
. "$(dirname "${BASH_SOURCE[0]}")/files.sh"
until_true 60 "the address answers" answers
idle hapx-node01
load
for n in "${nodes[@]}"; do inside "$n" "sed -i 's/stats hide-version/&\n  stats refresh 5s/' /etc/haproxy/haproxy.cfg"; done
on hapx-node01 "haproxy -c -f /etc/haproxy/haproxy.cfg"
on hapx-node01 "crm resource reload haproxy-resource"
on hapx-node01 "systemctl reload buoy"
on hapx-node01 "crm node standby hapx-node01"
idle hapx-node01
[ "$(holder)" = hapx-node02 ] || { say "the address is held by '$(holder)', expected hapx-node02"; exit 1; }
on hapx-node01 "buoy drain"
on hapx-node01 "crm node online hapx-node01"
idle hapx-node01
on hapx-node01 "buoy history"
on hapx-node01 "buoy explain virtual-ip-resource"
on hapx-node01 "buoy check"
unload
