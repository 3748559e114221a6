# Commands about the process answer behind chroot and a change of user, and end no connection.
mkdir root
listen 8001 "  stats socket $PWD/s level admin\n  chroot $PWD/root\n  uid 65534\n  gid 65534" > haproxy.cfg
"$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
up 8001
for c in 'show threads' 'show fd' 'show libs'; do
  echo "$c: $([ "$(echo "$c" | socat -t 30 - UNIX-CONNECT:s | wc -l)" -gt 1 ] && echo answers)"
done
get 127.0.0.1:8001
kill $p; wait $p; echo "exit $?"
#> show threads: answers
#> show fd: answers
#> show libs: answers
#> hello
#> exit 143
