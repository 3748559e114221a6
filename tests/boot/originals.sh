# From Debian's own packages to Buoy and back, on one machine with the corosync.conf that Debian ships.
n=hapx-node01; fetch $n haproxy corosync pacemaker crmsh pacemaker-cli-utils
power $n; until_true 120 "$n has booted" booted $n
on $n "apt-get install -y haproxy corosync pacemaker crmsh >apt.log 2>&1 || ! tail apt.log"
put $n "$example/haproxy.cfg" /etc/haproxy/haproxy.cfg
until_true 120 "Pacemaker runs" inside $n "crm_mon -1 | grep Online:"
on $n "crm configure property stonith-enabled=no && crm configure primitive address IPaddr2 params ip=192.168.4.20"
until_true 60 "Pacemaker holds the address" one_holder
on $n "crm configure show >cluster.crm"
on $n "systemctl stop pacemaker corosync"
says $n "Do not purge" "yes | apt install ./buoy_*.deb"
on $n "systemctl enable --now buoy"
on $n "crm configure < cluster.crm"
until_true 60 "Buoy holds the address" one_holder

on $n "yes | apt install haproxy corosync pacemaker crmsh"
inside $n "test ! -e /usr/bin/buoy"
on $n "systemctl start corosync pacemaker haproxy"
until_true 120 "the originals serve the address" answers

# The manual warns of this.
on $n "yes | apt install ./buoy_*.deb >apt.log"
on $n "yes | apt purge haproxy >apt.log && yes | apt purge corosync >apt.log"
inside $n "test ! -e /etc/haproxy/haproxy.cfg -a ! -e /etc/corosync/corosync.conf"
say "all went well"; exit 0
