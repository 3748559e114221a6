# A master's new worker knows which servers the former one has found dead, before its own first check ends.
# shellcheck shell=bash
{ listen 8001; cat <<'C'; } >haproxy.cfg
backend b
  server alive 127.0.0.1:8001 check inter 100
  server dead 127.0.0.1:8009 check inter 100
C
"$HAPROXY" -W -S "$PWD/master" -db -f haproxy.cfg >lines 2>log & p=$!
up 8001; until_true grep -q 'b/dead is DOWN' log
echo reload | socat -t 30 - ./master | grep Success
until_true grep -q 'as in the previous process' log; grep -o 'Server b/.* as in the previous process' log
kill $p; wait $p
#> Success=1
#> Server b/dead is DOWN, as in the previous process
