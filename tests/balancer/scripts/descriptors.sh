# A limit of open files below what maxconn needs stops the start; with "no strict-limits" it is said and the rest works.
as_user() { prlimit --nofile=256:256 setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps=-all "$@"; }
listen 8001 '  maxconn 5000' > strict.cfg
listen 8001 '  maxconn 5000\n  no strict-limits' > loose.cfg
chmod 755 .
as_user "$HAPROXY" -db -f strict.cfg 2>log
echo "exit $?"
grep -q '^.ALERT.*\b256\b' log && echo "an alert names the limit"
as_user "$HAPROXY" -db -f loose.cfg 2>log & p=$!
up 8001; get 127.0.0.1:8001
grep 'maxconn.5000' log | grep -qw 256 && echo "a message names the limit"
kill $p
#> exit 1
#> an alert names the limit
#> hello
#> a message names the limit
