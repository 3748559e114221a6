# A start, the checks before it and an upgrade take a damaged PEM file. A reload does not.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site; { cat site.pem; head -4 site.pem; } >cut.pem
{ listen 8001; echo '  bind 127.0.0.1:8443 ssl crt cut.pem'; } >haproxy.cfg
in_unit() (SYSTEMD_EXEC_PID=$BASHPID; export SYSTEMD_EXEC_PID; exec "$HAPROXY" -c -f haproxy.cfg >/dev/null 2>&1)
in_unit; echo "ExecStartPre: $?"
BUOY_CHECK_START=1 "$HAPROXY" -c -f haproxy.cfg >/dev/null 2>&1; echo "before a failover: $?"
"$HAPROXY" -W -S "$PWD/master" -db -f haproxy.cfg >log 2>&1 & master=$!; up 8001
MAINPID=$master in_unit; echo "ExecReload: $?"
sleep 60 & MAINPID=$! in_unit; echo "ExecReload of another program: $?"
echo reload | socat -t 30 - ./master | head -1
"$HAPROXY" -db -f haproxy.cfg -sf "$master" 2>/dev/null; echo "-sf: $?"
hello
#> ExecStartPre: 0
#> before a failover: 0
#> ExecReload: 1
#> ExecReload of another program: 0
#> Success=0
#> -sf: 1
#> CN=site ECDSA
