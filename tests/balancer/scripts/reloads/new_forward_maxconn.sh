# maxconn of log-forward counts for each section, and a sender beyond it waits.
# shellcheck shell=bash source=/dev/null
serve <<C
log-forward one
  bind 127.0.0.1:5514
  maxconn 1
  log stdout format raw local0
log-forward two
  bind 127.0.0.1:5515
  maxconn 1
  log stdout format raw local0
C
say() { echo "<13>Jan  1 00:00:00 host tag: $1"; }
exec 3<>/dev/tcp/127.0.0.1/5514; say first >&3; until_true grep -q first lines
say waiting >/dev/tcp/127.0.0.1/5514
say other >/dev/tcp/127.0.0.1/5515; until_true grep -q other lines
exec 3>&-; until_true grep -q waiting lines
sorted <lines
#> first
#> other
#> waiting
