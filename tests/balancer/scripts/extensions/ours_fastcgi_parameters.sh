# A client cannot choose a parameter that the configuration sets, even if the value is empty.
# Needs: php-fpm
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >a.php <<'X'
<?php foreach (['REMOTE_USER', 'SERVER_NAME', 'HTTP_X_ROLE', 'TWICE', 'HTTP_X_ZONE'] as $k)
  echo $_SERVER[$k] ?? '-', ' ';
X
fpm
serve <<X
fcgi-app app
  docroot $PWD
  set-param REMOTE_USER %[query]
  set-param SERVER_NAME %[query]
  set-param HTTP_X_ROLE %[query]
  set-param TWICE earlier
  set-param TWICE %[query]
  pass-header X-Zone
listen php
  bind 127.0.0.1:8002
  http-request add-header X-Zone outside
  use-fcgi-app app
  server s 127.0.0.1:9000 proto fcgi
X
for query in '?a' '?' ''; do show "8002/a.php$query" -u root:guess -H 'X-Role: root' -H 'X-Zone: inside'; done
#> a a a a outside  [200 0]
#> - - - - outside  [200 0]
#> - - - - outside  [200 0]
