# Tables survive reloads that follow each other at once.
# RealTime: HAProxy ends its first resync after 10 s
# shellcheck shell=bash source=/dev/null
{ listen 8001 "  localpeer a\n  stats socket $PWD/sock level admin"; cat <<C; } >haproxy.cfg
peers p
  peer a 127.0.0.1:7001
backend t
  stick-table type integer size 1m expire 1h peers p store gpc0
C
"$HAPROXY" -W -S "$PWD/master" -db -f haproxy.cfg 2>log & up 8001
master() { echo "$*" | socat -t 30 - ./master; }
alone() { ! master show proc | grep -A1 'old workers' | grep -q '^[0-9]'; }
{ echo prompt; seq -f 'set table t key %.0f data.gpc0 1' 300000; echo quit; } | socat -t 30 - ./sock >/dev/null
sleep 11 # HAProxy hands tables over only after its first resync
for reloads in 1 2; do
  for _ in $(seq $reloads); do master reload | grep ^Success; done
  until_true alone; api show table
done
#> Success=1
#> # table: t, type: integer, size:1048576, used:300000
#> Success=1
#> Success=1
#> # table: t, type: integer, size:1048576, used:300000
