# The examples work, also for a request that is open during a reload. The previous process ends afterwards.
# Needs: liblua5.4-0 php-fpm
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
printf '%s\n' '<?php echo "PHP\n";' >index.php
fpm; export DOCROOT=$PWD PHP_SOCKET=127.0.0.1:9000
for name in fastcgi lua spoe; do
  cp -r "$examples/$name" .; sed -i "s/:9000/:9001/; s/^global\$/&\n${MORE_GLOBAL:-}/" $name/haproxy.cfg
  [ $name != spoe ] || { python3 spoe/agent.py 9001 2>/dev/null & listens 9001; }
  "$HAPROXY" -db -f $name/haproxy.cfg 2>log & old=$!; up 8080
  exec 3<>/dev/tcp/127.0.0.1/8080; printf 'GET / HTTP/1.0\r\n' >&3
  show 8080/.env
  "$HAPROXY" -db -f $name/haproxy.cfg -sf $old 2>log2 3>&- & new=$!
  until_true grep -q 'Proxy web stopped' log
  printf 'Authorization: Bearer demo\r\n\r\n' >&3; tail -1 <&3; exec 3>&-
  wait $old; show 8080/ -H 'Authorization: Bearer demo'
  kill $new; wait $new
done
#> File not found.  [404 0]
#> PHP
#> PHP  [200 0]
#> [403 0]
#> Hello, demo
#> Hello, demo  [200 0]
#> [403 0]
#> Welcome
#> Welcome  [200 0]
