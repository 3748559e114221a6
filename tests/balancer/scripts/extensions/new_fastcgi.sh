# FastCGI with real applications: parameters, bodies, CGI responses and health checks.
# Needs: php-fpm fcgiwrap
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >index.php <<'X'
<?php if (isset($_GET['die'])) { echo str_repeat(' ', 9000); flush(); while (!file_exists('seen')) usleep(1000); posix_kill(getmypid(), 9); }
if (isset($_GET['big'])) { error_log('a warning'); exit(str_repeat('x', 3000000)); }
foreach (explode(',', $_GET['k'] ?? '') as $k) if ($k) echo str_replace(__DIR__, '', $_SERVER[$k] ?? '-'), ' ';
echo strlen(file_get_contents('php://input'));
X
# shellcheck disable=SC2016 # expanded by the program that reads it
printf '#!/bin/sh\ncase $QUERY_STRING in there) printf "Location: /there\\n\\n";; bare) printf "Status: 404\\n\\nno";; esac\n' >a.cgi
chmod +x a.cgi; head -c 3000000 /dev/zero >big
fpm; /usr/sbin/fcgiwrap -s tcp:127.0.0.1:9001 2>/dev/null & listens 9001
serve <<X
fcgi-app app
  docroot $PWD
  index index.php
  path-info ^(/.+\.php)(/.*)?\$
  no option keep-conn
  log-stderr stdout format raw local0
  acl own path_sub own
  set-param SERVER_NAME first if own
  set-param SERVER_NAME %[method] if own
  set-param my-Name %[fcgi.index]
  pass-header Authorization if own
listen php
  bind 127.0.0.1:8002
  option forwardfor
  compression algo gzip
  use-fcgi-app app
  option httpchk GET /ping
  http-check expect string pong
  server s 127.0.0.1:9000 proto fcgi check inter 30s
listen cgi
  bind 127.0.0.1:8003
  use-fcgi-app app
  server s 127.0.0.1:9001 proto fcgi
X
show '8002/index.php/a%20b/c?k=SCRIPT_NAME,SCRIPT_FILENAME,PATH_INFO,PATH_TRANSLATED,SERVER_NAME,SERVER_PORT,REMOTE_ADDR,CONTENT_LENGTH'
show '8002/?k=SCRIPT_NAME,REQUEST_URI,SERVER_PROTOCOL,HTTP_HOST,REQUEST_METHOD' --http2-prior-knowledge -X POST
show '8002/?k=HTTP_AUTHORIZATION,HTTP_PROXY,HTTP_X_B,HTTP_X_FORWARDED_FOR,MY_NAME,my-Name' -u a:b -H 'Proxy: p' -H 'X-B: dash' -H 'X_B: under'
show '8002/index.php/own?k=SERVER_NAME,HTTP_AUTHORIZATION' -u a:b
show '8002/?k=CONTENT_TYPE' --data-binary @big -H 'Content-Type: a/b' -H Expect:
show '8002/?k=SERVER_PROTOCOL' -0
show 8002/ -I -o /dev/null
show 8002/index.php/a%0ab
get '127.0.0.1:8002/?big' | wc -c
get '127.0.0.1:8002/?big' --compressed --http2-prior-knowledge | wc -c
show '8002/?die' -N -o begun & until_true test -s begun; touch seen; wait $!
show '8003/a.cgi?there'; show '8003/a.cgi?bare'
until_true eval 'api show stat | grep -q "^php,s,.*L7OK"'
finish; grep -c 'a warning' lines
#> /index.php /index.php /a b/c /a b/c 127.0.0.1:8002 8002 127.0.0.1 0 0 [200 0]
#> /index.php /?k=SCRIPT_NAME,REQUEST_URI,SERVER_PROTOCOL,HTTP_HOST,REQUEST_METHOD HTTP/2.0 127.0.0.1:8002 POST 0 [200 0]
#> - - dash 127.0.0.1 index.php - 0 [200 0]
#> GET Basic YTpi 0 [200 0]
#> a/b 3000000 [200 0]
#> HTTP/1.0 0 [200 0]
#> [200 0]
#> [500 0]
#> 3000000
#> 3000000
#> [200 18]
#> [302 0]
#> no [404 0]
#> 2
