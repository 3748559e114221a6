# shellcheck shell=bash
# A PHP page is delivered although a header has a blank in or after its name.
# Needs: php-fpm
# shellcheck source=/dev/null
. "$0/extensions/lib.bash"
fpm
echo '<?php header("Access-Control-Allow-Origin : *"); echo "page";' >after.php
echo '<?php header("Cache Control: no-cache"); echo "page";' >in.php
serve <<END
fcgi-app php
  docroot $PWD
listen b
  bind 127.0.0.1:8002
  use-fcgi-app php
  server s 127.0.0.1:9000 proto fcgi
END
show 8002/after.php
show 8002/in.php
#> page [200 0]
#> page [200 0]
