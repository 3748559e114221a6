# The master's socket as client-native, the library of the Data Plane API, uses it.
# shellcheck shell=bash
echo 'k v' >map
{ listen 8001; echo "  http-request set-var(txn.a) path,map(map)"; echo '  server s 127.0.0.1:1'; } >haproxy.cfg
"$HAPROXY" -W -db -S "$PWD/master" -f haproxy.cfg >lines 2>log & p=$!
ask() { printf '%b\n' "$1" | socat -t 30 - ./master 2>/dev/null | grep .; }
worker() { ask "set severity-output number;@1 $1;quit"; }
ready() { ask 'show startup-logs' | grep -q 'Loading success'; }
until_true ready
worker 'set server a/none state drain'
worker 'show servers state' | head -1
ask 'set severity-output string;@1 set server a/none state drain'
ask 'expert-mode on;@1 expert-mode'
ask 'echo one;@@1 echo two; echo three'
worker 'add map map <<\na 1\nb 2\n\n'
ask '@1 add map map <<EOF\nc 3\nEOF\n'
worker 'show map map' | cut -d' ' -f2- | xargs
ask 'user;reload'

# A connection that waits for its request's end survives a reload, but no hard one.
exec 3<>/dev/tcp/127.0.0.1/8001; printf 'GET / HTTP/1.1\r\n' >&3
accepted() { worker 'show info' | grep -qx 'CurrConns: 1'; }
until_true accepted
ask 'reload;quit' >result; head -2 result; grep -c 'Loading success' result
until_true ready
printf 'Host: a\r\n\r\n' >&3; head -1 <&3 | tr -d '\r'
exec 3<>/dev/tcp/127.0.0.1/8001; printf 'GET / HTTP/1.1\r\n' >&3
until_true accepted
ask hard-reload | head -1
timeout 30 cat <&3 2>/dev/null; [ $? = 124 ] || echo closed

echo '  nonsense' >>haproxy.cfg
ask reload >result; head -2 result; grep -o "unknown keyword 'nonsense'" result
ask 'show startup-logs' | grep -o "unknown keyword 'nonsense'"
get 127.0.0.1:8001
kill $p; wait $p
#> [3]: No such server.
#> 1
#> [err]: No such server.
#> expert-mode is ON
#> one
#> two
#> three
#> k v a 1 b 2 c 3
#> Permission denied
#> Success=1
#> --
#> 1
#> HTTP/1.1 200 OK
#> Success=1
#> closed
#> Success=0
#> --
#> unknown keyword 'nonsense'
#> unknown keyword 'nonsense'
#> hello
