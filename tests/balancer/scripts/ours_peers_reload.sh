# An idle worker stays until its successor has the whole table.
# shellcheck shell=bash
{ listen 8001 "  localpeer me\n  stats socket $PWD/sock level admin"; cat <<'X'; } > haproxy.cfg
peers p
  peer me 127.0.0.1:8002
backend t
  stick-table type integer size 100k expire 1h store gpc0 peers p
X
"$HAPROXY" -W -f haproxy.cfg 2>log & p=$!
up 8001
{ echo prompt; seq -f 'set table t key %g data.gpc0 1' 5000; echo quit; } | socat -t 30 - ./sock >/dev/null
has_ended() { [ "$(grep -c "Former worker" log)" = "$1" ]; }
for reload in 1 2 3; do
  kill -USR2 $p; until_true has_ended $reload
done
api show table | grep -o 'used.*'
#> used:5000
