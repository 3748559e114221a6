# With "close-spread-time infinite" a soft stop leaves an idle connection open for its next request.
# shellcheck shell=bash disable=SC2154
serve '  close-spread-time infinite' </dev/null
ask() { printf 'GET / HTTP/1.1\r\nhost: a\r\n\r\n' >&3; timeout 30 grep -m1 hello <&3; }
exec 3<>/dev/tcp/127.0.0.1/8001
ask; kill -USR1 "$p"
until_true eval '! ss -Hltn "sport = :8001" | grep -q .'
sleep 0.5; (ask); exec 3>&-; wait "$p"
#> hello
#> hello
