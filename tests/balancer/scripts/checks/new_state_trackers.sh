# A server follows the restored state of the one that it tracks: its drain, and its being down.
# shellcheck shell=bash
run() {
  serve "server-state-file $PWD/saved" <<C
backend checks
  load-server-state-from-file global
  server drains 127.0.0.1:8001 check
  server dead 127.0.0.1:1 check inter 100
backend b
  load-server-state-from-file global
  server old 127.0.0.1:8001 track checks/drains
  $1
C
}
echo 1 >saved; run ""; api set server checks/drains state drain
until_true eval 'api show stat | grep -q "^checks,dead,.*,DOWN,"'
api show servers state >saved; finish; rm -f sock
run "server new 127.0.0.1:1 track checks/dead"
api show stat | grep '^b,[a-z]' | cut -d, -f2,18
#> old,DRAIN
#> new,DOWN
