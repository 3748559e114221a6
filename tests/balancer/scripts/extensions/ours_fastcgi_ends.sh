# A script works on after its response. Its client does not wait, and no other request gets its output.
# Needs: php-fpm
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
cat >late.php <<'X'
<?php echo 'first'; fastcgi_finish_request(); usleep(50000); echo "X-Private: 1\r\n\r\n", str_repeat('secret', 3000);
X
cat >busy.php <<'X'
<?php http_response_code($_GET['status']); header('Content-Length: ' . strlen($_GET['body'])); echo $_GET['body'];
flush(); while (!@unlink('seen')) usleep(1000);
X
cat >more.php <<'X'
<?php header('Content-Length: 4'); echo 'full'; if ($_GET) flush(); echo 'more';
X
echo next >next.php
fpm
serve <<X
fcgi-app app
  docroot $PWD
  option keep-conn
listen php
  bind 127.0.0.1:8002
  http-reuse always
  use-fcgi-app app
  server s 127.0.0.1:9000 proto fcgi
X
busy() { show "8002/busy.php?$1" "${@:2}"; touch seen; until_true test ! -e seen; }
for _ in 1 2 3; do get '127.0.0.1:8002/{late,next}.php' | cut -c-20; done | uniq
busy 'status=202&body=queued'
busy 'status=202&body=queued' --http2-prior-knowledge
busy 'status=304&body=queued'
busy 'status=200&body=queued' -I -o /dev/null
show '8002/more.php?flushed'; show 8002/more.php
echo "ports in TIME_WAIT: $(ss -Htn state time-wait dport = :9000 | wc -l)"
#> firstnext
#> queued [202 0]
#> queued [202 0]
#> [304 0]
#> [200 0]
#> full [200 0]
#> full [200 0]
#> ports in TIME_WAIT: 0
