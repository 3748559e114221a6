# The first mistakes of docs/troubleshoot.md: each message says what to do.
power hapx-node01
until_true 120 "hapx-node01 has booted" booted hapx-node01; install_package hapx-node01
says hapx-node01 "to start it: systemctl start buoy" "crm status"
inside hapx-node01 "systemctl start buoy" >/dev/null 2>&1 || true
says hapx-node01 "/etc/corosync/corosync.conf: no such file" "systemctl status buoy"
says hapx-node01 "buoy init writes one" "systemctl status buoy"
put hapx-node01 "$example/corosync.conf" /etc/corosync/corosync.conf
inside hapx-node01 "systemctl reset-failed buoy; systemctl start buoy" >/dev/null 2>&1 || true
says hapx-node01 "corosync-keygen" "systemctl status buoy"
inside hapx-node01 "corosync-keygen; systemctl reset-failed buoy; systemctl start buoy" >/dev/null
says hapx-node01 "run this as root or as a member of the group haclient" "su -s /bin/sh nobody -c 'crm status'"
says hapx-node01 "only root can" "su -s /bin/sh nobody -c 'buoy init'"
on hapx-node01 "$(fill "adduser USER haclient" USER=nobody)"
on hapx-node01 "su -s /bin/sh nobody -c 'crm status'"
say "all went well"; exit 0
