# A file of commands runs whole, on a worker's socket and on the master's. What cannot run gets an error.
# shellcheck shell=bash
: >list
{ listen 8001 "  stats socket $PWD/sock level admin"; echo '  acl x path,map(list) -m found'; } >haproxy.cfg
"$HAPROXY" -W -S "$PWD/master" -db -f haproxy.cfg 2>log & p=$!
up 8001; until_true eval 'echo @1 show version | socat -t 30 - ./master | grep -q compatible'
count() { api show map list | wc -l; }
run() { # run SOCKET NAME <COMMANDS
  cat >commands; api clear map list
  socat -b 8000000 -t 30 - "./$1" <commands | grep -o 'The [^:]*\|^Nothing[^,]*'; echo "$1, $2: $(count)"
}
for socket in sock master; do
  add='add map list'; [ $socket = sock ] || add="@1 $add"
  { echo prompt; seq -f "$add %0500g v" 200; } | run $socket prompt
  seq -f "$add %0500g v" 200 | run $socket lines
  seq -s ';' -f "$add %0500g v" 200 | run $socket 'one line'
  { echo "$add <<"; seq -f '%0100g v' 9000; echo; } | run $socket payload
  { echo "$add <<"; echo k v; } | run $socket 'cut payload'
  head -c 4194305 /dev/zero | tr '\0' x | run $socket 'too long' 2>/dev/null
  { echo prompt; seq -f "$add %0500g v" 200; } >commands; socat -u - ./$socket <commands
  until_true eval 'count | grep -qx 200'
  { echo prompt i; sleep .5; echo "$add k v"; } | socat -t 30 - ./$socket | grep .
  until_true eval 'count | grep -qx 201'
done
kill $p; wait $p
#> sock, prompt: 200
#> sock, lines: 200
#> sock, one line: 200
#> sock, payload: 9000
#> The payload has no end
#> sock, cut payload: 0
#> Nothing was run from here on
#> sock, too long: 0
#> master, prompt: 200
#> master, lines: 200
#> master, one line: 200
#> master, payload: 9000
#> The payload has no end
#> master, cut payload: 0
#> Nothing was run from here on
#> master, too long: 0
