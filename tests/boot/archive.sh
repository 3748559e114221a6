# Without apt: the program from the archive installs itself, takes over from a keepalived.conf, and removes itself.
n=hapx-node01; IFS=_ read -r _ version arch <<<"$(basename "$package" .deb)"
tar -C "$work/$n/root/root" --strip-components=1 -xzf "${package%/*}/buoy-$version-linux-$arch.tar.gz"
power $n; until_true 120 "$n has booted" booted $n
on $n "./buoy install --prefix /usr/local"
inside $n "mkdir /etc/keepalived; printf 'vrrp_instance a {\n interface enp0s3.41\n virtual_router_id 1\n virtual_ipaddress {\n 192.168.4.20/27\n }\n}\n' >/etc/keepalived/keepalived.conf"
says $n IPaddr2 "buoy migrate /etc/keepalived/keepalived.conf"
on $n "buoy init --address 192.168.4.20 --no-invite"
url=http://192.168.4.20:8404/health; until_true 60 "the address answers" answers
on $n "buoy uninstall"
until_true 10 "no process is left" inside $n "! pgrep 'buoy|haproxy'"
inside $n "test ! -e /usr/local/bin/buoy -a -s /etc/haproxy/haproxy.cfg"
on $n "./buoy install --prefix /usr/local --engine corosync"
says $n corosync.service "systemctl show -p Requires buoy"
say "all went well"; exit 0
