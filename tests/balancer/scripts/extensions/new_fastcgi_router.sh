# The script's group of path-info may be empty, or take no part in the match.
# Needs: php-fpm
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >router.php <<'X'
<?php echo $_SERVER['SCRIPT_NAME'] ?? '', '|', $_SERVER['PATH_INFO'] ?? '', '|', $_SERVER['PHP_SELF'];
X
fpm
serve <<X
fcgi-app app
  docroot $PWD
  path-info ^(?:/whole|())(/.*)
  set-param SCRIPT_FILENAME $PWD/router.php
  no option keep-conn
listen php
  bind 127.0.0.1:8002
  use-fcgi-app app
  server s 127.0.0.1:9000 proto fcgi
X
show 8002/cart/7
show 8002/whole/7
#> |/cart/7|/cart/7 [200 0]
#> /whole/7||/whole/7 [200 0]
