# log-forward on :: also takes IPv4 senders.
# shellcheck shell=bash source=/dev/null
serve <<<$'log-forward f\n  bind :::5514\n  dgram-bind :::5514\n  log stdout format raw local0'
for to in UDP4:127.0.0.1 TCP4:127.0.0.1 'TCP6:[::1]'; do
  echo "<14>1 - - - - - - ${to%%:*}" | socat -u - "$to:5514"
done
until_true grep -q TCP6 lines; finish; sorted <lines
#> TCP4
#> TCP6
#> UDP4
