# A soft stop does not wait for the process's own connection to its log-forward.
# shellcheck shell=bash
serve <<'C'
ring r
  format rfc3164
  server own 127.0.0.1:5514
log-forward f
  bind 127.0.0.1:5514
  log stdout local0
frontend web
  bind 127.0.0.1:8002
  log ring@r local0
  log-format forwarded
C
get -o /dev/null 127.0.0.1:8002
until_true grep -q forwarded lines
finish; echo stopped
#> stopped
