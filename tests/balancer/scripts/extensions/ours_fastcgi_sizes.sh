# Headers, trailers and checks of FastCGI and HTTP/2 may be as long as tune.bufsize allows.
# Needs: php-fpm
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.php <<'X'
<?php foreach (['A', 'B', 'C'] as $k) header("X-$k: " . str_repeat('x', 30000));
echo strlen($_SERVER['HTTP_X_A'] ?? ''), ' ', strlen($_SERVER['HTTP_X_B'] ?? ''), ' ', $_SERVER['CONTENT_LENGTH'];
X
fpm
serve '  tune.bufsize 262144\n  max-spread-checks 1' <<X
fcgi-app app
  docroot $PWD
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
  option httpchk GET /a.php
listen h2
  bind 127.0.0.1:8002
  server s 127.0.0.1:8003 proto h2 check inter 30s
listen php
  bind 127.0.0.1:8003
  use-fcgi-app app
  server s 127.0.0.1:9000 proto fcgi check inter 30s
X
long=$(printf %050000d 0)
show 8002/a.php -H "X-A: $long" -H "X-B: $long" -H 'Transfer-Encoding: chunked' -d "$long" -D headers
grep -i '^x-.:' headers | wc -c
printf '%s\r\n' 'POST /a.php HTTP/1.1' 'Host: a' 'Connection: close' 'Transfer-Encoding: chunked' '' 1 a 0 \
  "X-Sum: $long" '' | socat -t 30 - TCP:127.0.0.1:8002,shut-none | grep -o '^HTTP/1.1 ...'
checked() { [ "$(api show stat | grep -c L7OK)" = 2 ]; }
until_true checked
#> 50000 50000 50000 [200 0]
#> 90021
#> HTTP/1.1 200
