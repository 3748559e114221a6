# "wait" holds back later commands: for a time, or until a server can be deleted.
# shellcheck shell=bash
# HAProxy interrupts a wait when the client half-closes.
api() { echo "$*" | socat -t 30 - UNIX-CONNECT:sock,shut-none | grep .; }
mkfifo release
socat TCP-LISTEN:9001,reuseaddr 'SYSTEM:touch connected; cat release' &
serve <<'C'
listen b
  mode tcp
  bind 127.0.0.1:8002
  balance roundrobin
  server s 127.0.0.1:9001
C
until_true eval 'ss -Hltn "sport = :9001" | grep -q .'
socat -u TCP:127.0.0.1:8002 - >/dev/null & until_true test -e connected
for words in '' 0 soon '10 srv-removable' '10 srv-removable b/s' '10 srv-removable b/t' '10 srv-removable b' '10 what'; do
  api wait "$words" | head -1
done
api wait -h | head -1; api 'set severity-output string; wait 1; wait 1 srv-removable b/s; wait 1 srv-removable c/s; wait 1 -h; wait 1 x' | grep -v "^ "
before=$(date +%s%N); api 'echo one; wait 300ms; echo two'; [ $(($(date +%s%N) - before)) -ge 290000000 ] || echo early
api 'set severity-output string; disable server b/s; wait 50 srv-removable b/s'
printf 'prompt\nwait 20\necho three\nquit\n' | socat -t 30 - UNIX-CONNECT:sock,shut-none | grep -o 'Done.\|three'
api 'echo waiting; wait 60s srv-removable b/s; del server b/s' >removed & waiter=$!
api echo other sessions go on; echo bye >release; wait $waiter; cat removed
finish
#> Expects a duration in milliseconds.
#> Invalid duration.
#> Invalid duration.
#> Missing server name (<backend>/<server>).
#> Failed.
#> Failed.
#> Require 'backend/server'.
#> Usage: wait {-h|<duration>} [condition [args...]]
#> Usage: wait {-h|<duration>} [condition [args...]]
#> [info]: Done.
#> [err]: Failed.
#> [err]: Failed.
#> [info]: Usage: wait {-h|<duration>} [condition [args...]]
#> [err]: Usage: wait {-h|<duration>} [condition [args...]]
#> one
#> Done.
#> two
#> [err]: Wait delay expired.
#> Done.
#> three
#> other sessions go on
#> waiting
#> Done.
#> Server deleted.
