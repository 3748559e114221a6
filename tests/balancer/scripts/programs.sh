# Program sections: the master starts them beside its worker. A reload signals all and starts the next of each, but of those
# without start-on-reload. They end with the master, and it with one that fails.
# The original's master may leave a question unanswered while it starts.
ask() { echo 'show proc' | socat -t 30 - ./m.sock >processes; test -s processes; }
show() { until_true ask; awk 'NR > 1 && NF { print $1 == "#" ? $0 : $2 " " $3 }' processes; }
# Only HAProxy needs this line. Buoy's releases start without it.
case $PROGRAM in *newest.sh) allow=expose-deprecated-directives ;; esac
{ listen 8001 "  setenv WORD word\n$allow"; cat <<'X'; } > haproxy.cfg
program next
  command sh -c 'echo $0 $1 $(id -u):$(id -g) $WORD $HAPROXY_MASTER_CLI; exec sleep 555' next "two words"
  user nobody
  group nogroup
program stays
  command sh -c 'trap "" USR1; exec sleep 555'
  no option start-on-reload
X
"$HAPROXY" -W -S "$PWD/m.sock" -f haproxy.cfg >said 2>log & p=$!
up 8001; until_true test -s said
sed "s#$PWD#.#" said; show
until_true eval '[ "$(pgrep -cx sleep)" = 2 ]'; kill -USR2 $p
until_true grep -q "Former worker" log; until_true grep -q "Former program 'next'" log
show
kill $p; wait $p; echo "exit $?, left: $(pgrep -cx sleep)"
{ listen 8002 "$allow"; printf "program fails\n  command sh -c 'exit 7'\n"; } > haproxy.cfg
"$HAPROXY" -W -f haproxy.cfg 2>log; echo "exit $?"
#haproxy> next two words 65534:65534 word
#buoy> next two words 65534:65534 word unix@./m.sock
#> master 0
#> # workers
#> worker 0
#> # programs
#> next 0
#> stays 0
#> master 1
#> # workers
#> worker 0
#> # programs
#buoy> next 0
#buoy> # old programs
#> stays 1
#haproxy> next 0
#> exit 0, left: 0
#haproxy> exit 143
#buoy> exit 7
