# Signals that operators and other programs send by habit end no connection: USR2 (reload), ALRM, and TTOU and TTIN, by
# which a younger process asks an older one for its addresses.
# RealTime: when a stalled process is continued, the kernel discards a pending TTOU or TTIN.
listen 8001 > haproxy.cfg
"$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
up 8001
exec 3<>/dev/tcp/127.0.0.1/8001
up 8001 # so the connection before it is accepted: a pause resets those that still wait
kill -USR2 $p; kill -ALRM $p; kill -TTOU $p
until_true grep -q 'Paused proxy a' log
get 127.0.0.1:8001
printf 'GET / HTTP/1.0\r\n\r\n' >&3; tail -1 <&3
kill -TTIN $p
until_true grep -q 'Resumed proxy a' log
get 127.0.0.1:8001
kill $p
#> no answer
#> hello
#> hello
