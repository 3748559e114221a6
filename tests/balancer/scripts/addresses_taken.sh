# Addresses that cannot be shared (abstract names, ports with noreuseport) pass from an older process to a younger one, and
# a start by mistake does not take half of the clients.
# RealTime: the new process waits only a limited time for the addresses of the old one.
{ listen 8001 '  noreuseport'; printf 'listen b\n  bind abns@buoy-test\n  http-request return status 200\n'; } > haproxy.cfg
"$HAPROXY" -D -p one -f haproxy.cfg 2>/dev/null; up 8001
"$HAPROXY" -D -p two -f haproxy.cfg 2>log; echo "by mistake: $?"
grep -o 'cannot bind socket (Address already in use)' log
"$HAPROXY" -D -p two -f haproxy.cfg -sf "$(cat one)" 2>/dev/null; echo "after it: $?"
until_true eval '! kill -0 $(cat one) 2>/dev/null'
get 127.0.0.1:8001
kill "$(cat two)"
#> by mistake: 1
#> cannot bind socket (Address already in use)
#> after it: 0
#> hello
