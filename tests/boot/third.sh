# A third machine beside a pair: first as its witness, then as a node.
. "$(dirname "${BASH_SOURCE[0]}")/init.sh"
until_true 60 "both nodes are online" online
n=hapx-node01; third=hapx-node03; nodes+=($third); machine $third 3; power $third
until_true 120 "$third has booted" booted $third; install_package $third
status() { until_true 60 "crm status says '$1'" inside $n "crm status | grep -F '$1'"; }

on $third "buoy witness --certificates"
inside $third "openssl req -newkey rsa:2048 -nodes -subj /CN=other -keyout key -outform DER -out other.crq" 2>/dev/null
on $third "$(fill "buoy witness --sign FILE --cluster NAME" FILE=other.crq NAME=other)"
on $third "systemctl enable --now buoy-witness"
on $third "buoy corosync-qnetd-tool -l"
code="$(on $third "buoy witness" | awk '/witness add/ {print $NF}')"
on $n "$(fill "crm cluster witness add w1.example 7KQ2-M9XD-40TB-WZ3H-E5RA" w1.example=192.168.4.13 "7KQ2-M9XD-40TB-WZ3H-E5RA=$code")"
status "both nodes reach it"
on $n "crm cluster witness remove"
on $third "systemctl disable --now buoy-witness && rm -r /var/lib/buoy/witness"

on $n "crm cluster witness key >key"; put $third "$work/$n/root/root/key" /root/FILE
on $third "systemd-run --same-dir buoy witness --key FILE"
until_true 30 "the witness listens" inside $third "ss -uln | grep :5403"
on $n "$(fill "crm cluster witness add HOST" HOST=192.168.4.13)"
on $n "crm configure property quorum-witness-lost=stop"
status "both nodes reach it"
on $n "crm cluster witness remove"

on $n "buoy invite" >"$work/invite" & inviting=$!
until_true 60 "node 1 prints the command for node 3" grep -q "buoy join" "$work/invite"
on $third "$(grep -o 'buoy join .*' "$work/invite")"
wait $inviting; cat "$work/invite"
put hapx-node02 "$work/$n/root/etc/corosync/corosync.conf" /etc/corosync/corosync.conf
on $n "corosync-cfgtool -R"
status "Online: [ hapx-node01 hapx-node02 hapx-node03 ]"
idle $n; until_true 30 "the address answers" answers

on $third "apt purge -y buoy"
inside $third "test -s /etc/corosync/authkey -a ! -e /var/lib/buoy"
status "OFFLINE: [ hapx-node03 ]"
on $n "$(fill "crm node delete NAME" NAME=$third)"
status "2 nodes configured"
say "all went well"; exit 0
