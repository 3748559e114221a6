# A reload ends no client's TLS session: the next worker has the former one's ticket keys.
# RealTime: the new worker waits only 1 s for the ticket keys of the previous one.
. "$0/tls_lib.sh"
certificate one ec /CN=one
listen 8001 '  ssl-default-bind-curves X25519:P-256' > haproxy.cfg
echo "  bind 127.0.0.1:8443 ssl crt one.pem" >> haproxy.cfg
"$HAPROXY" -W -db -f haproxy.cfg >lines 2>log & p=$!
up 8001
hello -tls1_2 -sess_out session
worker=$(pgrep -P $p); kill -USR2 $p
until_true grep -q "Former worker ($worker) exited" log
hello -tls1_2 -sess_in session; grep -oE '^(New|Reused)' seen
kill $p; wait $p
#> CN=one ECDSA
#> CN=one
#> Reused
