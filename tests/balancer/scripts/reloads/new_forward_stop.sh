# A soft stop still forwards what a connected sender writes.
# shellcheck shell=bash source=/dev/null
serve <<<$'log-forward f\n  bind 127.0.0.1:5514\n  timeout client 30s\n  log stdout format raw local0'
exec 3<>/dev/tcp/127.0.0.1/5514
echo '<14>1 - - - - - - before' >&3; until_true grep -q before lines
kill -USR1 "${p:?}"; sleep 1.5
echo '<14>1 - - - - - - after' >&3; exec 3>&-
wait "$p"; cat lines
#> before
#> after
