# A file with a log-forward section can be reloaded.
# shellcheck shell=bash source=/dev/null
port=8001
for word in dgram-bind bind; do
  port=$((port + 1))
  { listen $port; printf 'log-forward f\n  %s 127.0.0.1:5514\n  log stdout local0\n' $word; } >haproxy.cfg
  "$HAPROXY" -W -S "$PWD/$word" -db -f haproxy.cfg >lines 2>>log &
  up $port
  until_true eval "echo show proc | socat -t 30 - ./$word | grep -q ' worker '"
  echo "$word: $(echo reload | socat -t 30 - ./$word | grep -E '^Success|cannot bind')"
  kill $!; wait $!
done
#> dgram-bind: Success=1
#> bind: Success=1
