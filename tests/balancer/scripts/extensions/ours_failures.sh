# Where Buoy does more than HAProxy: PHP's workers are not starved, and each SPOE failure sets the error variable.
# Needs: php-fpm
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
printf '%s\n' '<?php usleep(20000); echo strlen(file_get_contents("php://input")), "\n";' >a.php
for e in 'slow 30s' 'quick 50ms'; do set -- "${e% *}" "${e#* }"
  printf '[%s]\nspoe-agent a\ngroups g\noption set-on-error error\ntimeout processing %s\ntimeout hello 1s\nuse-backend agents
spoe-message m\nargs do=query\nspoe-group g\nmessages m\n' "$1" "$2"
done >spoe.conf
fpm; agent 9001 pipelining
serve <<X
fcgi-app app
  docroot $PWD
listen php
  bind 127.0.0.1:8002
  use-fcgi-app app
  server s 127.0.0.1:9000 proto fcgi pool-purge-delay 1h
frontend spoe
  bind 127.0.0.1:8003
  filter spoe engine slow config spoe.conf
  filter spoe engine quick config spoe.conf
  http-request send-spoe-group slow g if { path / }
  http-request send-spoe-group quick g if { path /quick }
  http-request return content-type text/plain lf-string "error=%[var(txn.a.error)] %[var(txn.a.m)]\n"
backend agents
  mode tcp
  server dead 127.0.0.1:9
  server a 127.0.0.1:9001 maxconn 2
X
get -Z --parallel-immediate --parallel-max 6 '127.0.0.1:8002/a.php?[1-18]' 2>/dev/null | uniq -c
show 8002/a.php -H 'Transfer-Encoding: chunked' -d abc
show 8002/a.php -H 'Transfer-Encoding: chunked' -d "$(printf %20000s '')"
show "8002/../..$PWD/a.php"
api 'add server php/n 127.0.0.1:9000 proto fcgi; enable server php/n; disable server php/s'; show 8002/a.php -d added
api add server a/n 127.0.0.1:9000 proto fcgi
show '8003/?retried'; show '8003/?junk'; show '8003/quick?stranger'
api disable server agents/dead
get -Z --parallel-immediate '127.0.0.1:8003/?[10-39]' 2>/dev/null | grep -c "^error= .b'"
api disable server agents/a; show 8003/
#>      18 0
#> 3  [200 0]
#> [411 0]
#> File not found.  [404 0]
#> New server registered.
#> 5  [200 0]
#> FastCGI needs 'proto fcgi', and a backend with such a server.
#> error= [b'retried']  [200 0]
#> error=260   [200 0]
#> error=1   [200 0]
#> 30
#> error=1   [200 0]
