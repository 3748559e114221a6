# The commands that the manual names in passing.
n=hapx-node01; fetch $n socat
. "$root/tests/boot/cluster.sh"
n=hapx-node01
page() { until_true 30 "the page says '$1'" inside $n "curl -s $2 | grep -F '$1'"; }
on $n "$(fill "crm resource move RESOURCE NODE" RESOURCE=$address NODE=$n)"; idle $n
on $n "$(fill "crm resource clear RESOURCE" RESOURCE=$address)"; idle $n

say "--- looking"
says $n "buoy console" "buoy help"
says $n "--listen" "$(fill "buoy COMMAND --help" COMMAND=console)"
says $n configure "crm help"
says $n "102: Not connected" "crm_error -X -l"
says $n drain_limit "$(fill "crm ra info AGENT" AGENT=ocf:heartbeat:IPaddr2)"
says $n $server "buoy top"
says $n "LINK ID" "corosync-cfgtool -s"
says $n Quorate "corosync-quorumtool -s"
says $n "started as node" "journalctl -u buoy | head"
says $n kubernetes "journalctl -t haproxy | tail -3"
says $n $n "$(fill "buoy explain RESOURCE" RESOURCE=$address)"
on $n "buoy cluster --test && buoy cluster -t"
on $n "$(fill "buoy check --files DIR" DIR=/usr/share/doc/buoy/examples)"
says $n "buoy_up 1" "buoy metrics >FILE.new && mv FILE.new FILE.prom && grep ^buoy_up FILE.prom"
on $n "systemctl enable --now buoy-metrics"; page "buoy_up 1" localhost:9664/metrics

say "--- the console"
says $n "read-only" "timeout 3 buoy console"
on $n "systemctl enable --now buoy-console"; page $server localhost:9665
page "hapx-node02 is ready" "'$stats/;cluster'"
on $n "install -m 600 /dev/null /etc/default/buoy-console"
inside $n "printf 'LISTEN=[::]:9665\nBUOY_CONSOLE_PASSWORD=word\nOPTIONS=--allow-actions\n' >/etc/default/buoy-console"
on $n "systemctl restart buoy-console"; page "needs its password" 192.168.4.11:9665
for state in standby online; do
  on $n "curl -fsS -XPOST -H 'X-Requested-With: curl' any:word@192.168.4.11:9665/node/$state/hapx-node02"
  page "hapx-node02 is $([ $state = online ] && echo ready || echo in standby)" any:word@192.168.4.11:9665
done

say "--- reloads and certificates"
inside $n "apt-get install -y socat; for name in old new; do
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=\$name -keyout key -out crt && cat crt key >\$name; done
  mv old /etc/haproxy/site.pem; mv new site.pem
  sed -i 's/^global/&\n  setenv BUOY_STATS_CLUSTER off/; \$a\  bind :443 ssl crt /etc/haproxy/site.pem' /etc/haproxy/haproxy.cfg" >/dev/null 2>&1
on $n "buoy reload"
page "statistics report" "'$stats/;cluster'"
while read -r line; do on $n "$line"; done <<'END'
printf 'set ssl cert /etc/haproxy/site.pem <<\n%s\n\n' "$(cat site.pem)" | socat - /run/haproxy/admin.sock
echo 'commit ssl cert /etc/haproxy/site.pem' | socat - /run/haproxy/admin.sock
END
page "CN=new" "-kv https://localhost 2>&1"
on $n 'kill -USR2 $(cat /run/haproxy.pid)'; page "CN=old" "-kv https://localhost 2>&1"
on $n "chmod 400 /etc/corosync/authkey && buoy corosync-cfgtool -R"

say "--- old connections of a stopped daemon"
# Protected connections would continue on the other node, and nothing would drain.
on $n "crm resource param $address set protection off"; idle $n
load
on $n "systemctl stop buoy"
says $n "draining, 1" "buoy drain"
on $n "buoy drain --idle"
says $n "no address has old connections" "buoy drain --now"
unload || grep -q " 0 failed.* ended 10 times" "$work/client"
on $n "systemctl start buoy"
until_true 60 "both nodes are online" online

say "--- changes"
on $n "crm resource restart $balancer"
on $n "$(fill "crm resource cleanup RESOURCE" RESOURCE=$balancer)"
on $n "$(fill "crm resource param NAME set protection on" NAME=$address)"
on $n "$(fill "crm resource param NAME set protection auto" NAME=$address)"
on $n "$(fill "crm resource param NAME set early_takeover false" NAME=$address)"
cat >"$work/fence_switch" <<'END'
#!/bin/sh
echo '<resource-agent name="fence_switch"><parameters/><actions/></resource-agent>'
END
chmod +x "$work/fence_switch"; for each in "${nodes[@]}"; do put $each "$work/fence_switch" /usr/sbin/; done
on $n "$(fill "crm configure primitive power stonith:fence_…" …=switch)"
until_true 30 "the fence device has started" inside $n "crm status | grep 'power.*Started'"
on $n "crm configure role reader read xpath:/cib"
on $n "crm configure property enable-acl=true"
page "state is unknown" any:word@192.168.4.11:9665
idle $n; until_true 30 "the address answers" answers
say "all went well"; exit 0
