# Input past a limit is refused with its place, within 400 MB and without a hang (limits.md, "Sizes").
# shellcheck shell=bash
# The runtime reads this number as hexadecimal, and ignores it after "0x".
export DOTNET_GCHeapHardLimit=19000000
buoy=$(realpath "$PROGRAM")
check() { # check NAME <LINES, which follow two of defaults: prints the first alert
  { printf 'defaults\n  mode http\n'; cat; } >"$1"
  timeout 60 "$HAPROXY" -c -f "$1" 2>&1 | alert
}
alert() { sed -n 's/^\[ALERT[^:]*: config : //p' | head -1; }
mkfifo pipe; truncate -s 513M large

# The waits for a writer run side by side.
printf 'frontend f\n  acl a path -f pipe\n' | check list >list.said &
timeout 60 "$buoy" cluster -t -c pipe 2>corosync.said &
timeout 60 "$buoy" crm_verify -x pipe 2>&1 | grep -o 'pipe is a.*' >xml.said &

timeout 60 "$HAPROXY" -c -f /dev/zero 2>&1 | alert
#> /dev/zero is a device, expected a file.
yes | timeout 60 "$HAPROXY" -c -f /dev/stdin 2>&1 | alert
#> /dev/stdin is too large, expected at most 64 MiB.
for line in 'http-request set-var(txn.a) path,map(/dev/zero)' 'errorfile 503 /dev/zero' 'bind :1 ssl crt /dev/zero' \
    'bind :1 ssl crt-list /dev/zero' 'http-request return file /dev/zero' 'filter spoe config /dev/zero'; do
  printf 'frontend f\n  %s\n' "$line" | check named
done | uniq
#> parsing [named:4] : /dev/zero is a device, expected a file.
printf 'frontend f\n  acl a path -f large\n' | check big
#> parsing [big:4] : large is too large, expected at most 512 MiB.
printf 'global\n  server-state-file /dev/zero\nlisten a\n  bind :1\n  load-server-state-from-file global\n' >state
timeout 60 "$HAPROXY" -c -f state 2>&1 | grep -o '/dev/zero is a device'
#> /dev/zero is a device
timeout 60 "$buoy" crm -f /dev/zero 2>&1 | grep -o '/dev/zero is a device'
#> /dev/zero is a device

# shellcheck disable=SC2016
{ printf 'global\n  setenv A a\n'; yes '  setenv A "$A$A"' | head -60; } | check doubles
#> parsing [doubles:28] : this line brings the configuration to 25165822 bytes from variables, expected at most 16777216.
{ echo 'frontend f'; seq -f '  bind 127.0.0.%g:1-65535' 31; } | check ports
#> parsing [ports:8] : this line brings the configuration to 327675 listening ports, expected at most 262144.
{ echo 'backend b'; seq -f '  server-template s%g- 65536 127.0.0.1:1' 99; } | check templates
#> parsing [templates:8] : this line brings the configuration to 327680 servers from templates, expected at most 262144.
printf 'backend b\n  balance random\n  server-template s 16000 127.0.0.1:1 weight 256\n' | check ring
#> [ring:3] : with 'b', the servers of consistent and random balancing have a weight of 4096000, expected at most 4000000.
{ echo 'backend b'; yes '  tcp-check expect string a' | head -1001; } | check rules
#> parsing [rules:1004] : this check has too many rules, expected at most 1000.
long=$(printf '%3000s' '' | tr ' ' a)
for line in "unique-id-header $long" "option forwardfor header $long" "option originalto header $long" "cookie $long" \
    "cookie a attr ${long:10}" "server s 127.0.0.1:1 cookie $long" "server s 127.0.0.1:1 redir $long" \
    "stats realm $long"; do
  printf 'listen a\n  %s\n' "$line" | check header | sed "s/'.*'/KEYWORD/"
done | uniq
#> parsing [header:4] : KEYWORD adds 3000 bytes to a header, expected at most 2048.
chain() { seq "$1" | awk '{ print "  server s" $1 " 127.0.0.1:1 track s" $1 - 1 }'; }
{ printf 'backend b\n  server s0 127.0.0.1:1 check\n'; chain 20000; } | check up
#> [up:105] : 'server b/s101' : its tracking chain is too long, expected at most 100 servers.
{ echo 'backend b'; chain 20000 | tac; echo '  server s0 127.0.0.1:1 check'; } | check down
#> [down:4] : 'server b/s20000' : its tracking chain is too long, expected at most 100 servers.
{ printf 'backend b\n  server s0 127.0.0.1:1 track s1\n'; chain 2; } | check loop
#> [loop:5] : 'server b/s1' : tracking b/s0 leads in a circle back to b/s1. One server of the chain needs its own check.

# These pass.
{ listen 8001; printf '  acl a path -f /dev/null\n  server-template t 2147483646-2147483647 127.0.0.1:1\n'
  echo '  server s0 127.0.0.1:1 check'; chain 100; } >good
mkfifo written; cat good >written &
timeout 60 "$HAPROXY" -q -c -f written && timeout 60 "$HAPROXY" -q -c -f <(cat good) -f /dev/null &&
  tac good | tac | timeout 60 "$HAPROXY" -q -c -f /dev/stdin && echo valid
#> valid
wait; cat list.said corosync.said xml.said
#> parsing [list:4] : pipe is a pipe or terminal that nothing has written to for 3 s, expected a file.
#> buoy cluster: pipe is a pipe or terminal that nothing has written to for 3 s, expected a file
#> pipe is a pipe or terminal that nothing has written to for 3 s, expected a file
