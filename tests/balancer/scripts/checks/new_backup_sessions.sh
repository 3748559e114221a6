# shutdown-backup-sessions acts when the main server leaves maintenance, but not while its weight is 0.
# shellcheck shell=bash
socat TCP-LISTEN:9000,fork PIPE &
until_true eval 'ss -Hltn | grep -q :9000'
serve <<'C'
listen b
  mode tcp
  bind 127.0.0.1:8002
  server s 127.0.0.1:9000 check inter 1h on-marked-up shutdown-backup-sessions
  server spare 127.0.0.1:9000 backup
C
until_true eval 'api show stat | grep -q L4OK'
try() {
  api "$1"; exec 3<>/dev/tcp/127.0.0.1/8002; echo a >&3; read -ru3
  api "$2"; read -rt 1 -u3; if [ $? = 1 ]; then echo closed; else echo open; fi
}
try "set server b/s state maint" "set server b/s state ready"
try "set server b/s health down; set weight b/s 0" "set server b/s health up"
#> closed
#> open
