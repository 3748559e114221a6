# From Debian's own packages to Buoy and back while a client asks, on one machine with the corosync.conf that Debian ships.
n=hapx-node01; fetch $n haproxy corosync pacemaker crmsh pacemaker-cli-utils
IFS=_ read -r _ version arch <<<"$(basename "$package" .deb)"
dpkg-deb --fsys-tarfile "$package" | tar -x -C "$work/$n/root/root" --strip-components=3 ./usr/bin/buoy
put $n "${package%/*}/buoy-cluster_${version}_$arch.deb" /root/cluster.deb
power $n; until_true 120 "$n has booted" booted $n
on $n "apt-get install -y haproxy corosync pacemaker crmsh >apt.log 2>&1 || ! tail apt.log"
inside $n "printf 'frontend f\n bind :80\n http-request return status 200\n' >/etc/haproxy/more.cfg
  echo 'EXTRAOPTS=\"-f /etc/haproxy/more.cfg\"' >>/etc/default/haproxy
  sed -i 's/stats socket .*/& expose-fd listeners/' /etc/haproxy/haproxy.cfg; systemctl restart haproxy"
url=http://192.168.4.20/
until_true 120 "Pacemaker runs" inside $n "crm_mon -1 | grep Online:"
on $n "crm configure property stonith-enabled=no && crm configure primitive address IPaddr2 params ip=192.168.4.20"
on $n "crm configure primitive balancer systemd:haproxy op monitor interval=10"
until_true 60 "Pacemaker serves the address" answers; idle $n
ip netns exec "$lan" python3 "$root/tests/boot/http_client.py" "$url" >"$work/client" & client=$!

say "--- to Buoy"
on $n "./buoy migrate"
on $n "crm configure property maintenance-mode=true"; idle $n
on $n "cibadmin --query >cib.xml"
on $n "./buoy migrate --keep-haproxy"
on $n "systemctl stop pacemaker corosync"
on $n "yes | apt install ./buoy_*.deb >apt.log 2>&1 || ! tail apt.log"
on $n "systemctl enable --now buoy"
on $n "cibadmin --replace --xml-file cib.xml"
on $n "crm configure property maintenance-mode=false"; idle $n
says $n "Started" "crm status | grep balancer"
on $n "systemctl reload haproxy && systemctl is-active haproxy corosync pacemaker"
until_true 30 "HAProxy has exited" inside $n "! ls -l /proc/*/exe | grep 'haproxy (deleted)'"
unload

say "--- and back"
on $n "crm configure property maintenance-mode=true"; idle $n
on $n "cibadmin --query >cib.xml"
on $n "yes | apt install haproxy corosync pacemaker crmsh >apt.log 2>&1 || ! tail apt.log"
inside $n "test ! -e /usr/bin/buoy -a -z \"\$(dpkg-divert --list '/etc/*')\""
on $n "systemctl enable --now corosync pacemaker"
until_true 120 "Pacemaker runs" inside $n "crm_mon -1 | grep Online:"
on $n "cibadmin --replace --scope configuration --xml-file cib.xml"
on $n "crm configure property maintenance-mode=false"
until_true 120 "Pacemaker serves the address" answers

say "--- what was replaced is purged"
on $n "yes | apt install ./cluster.deb >apt.log 2>&1 && yes | apt install ./buoy_*.deb >apt.log 2>&1 || ! tail apt.log"
on $n "systemctl enable buoy && yes | apt purge haproxy corosync buoy-cluster >apt.log 2>&1"
on $n "ls /etc/haproxy/haproxy.cfg /etc/default/haproxy /etc/corosync/corosync.conf /var/lib/buoy/cib/cib.xml"
on $n "systemd-sysusers && systemd-tmpfiles --create buoy.conf && id haproxy && systemctl is-enabled buoy"
on $n "yes | apt purge buoy >apt.log 2>&1 && test ! -e /var/lib/buoy"
say "all went well"; exit 0
