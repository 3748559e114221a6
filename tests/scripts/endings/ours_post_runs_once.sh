# A request on a reused connection that is not idempotent: it runs once if its server reads it and closes, and is
# repeated after a reset or if it meets the close of the idle connection. All are logged. An idempotent one may be
# repeated whenever the close comes.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
mortal; certificate
serve <<'X'
listen w
  bind 127.0.0.1:8002 ssl crt site.pem
  log stdout format raw local0
  log-format "%HU %ST"
  server s 127.0.0.1:9000 pool-purge-delay 1h
X
steps=({1.1,2}\ {'keep die POST','keep reset PATCH','last close POST','keep die PUT','stall close POST'})
for step in "${steps[@]}"; do
  read -r version first second method <<<"$step"
  each=(-sk -m 30 "--http$version" -o /dev/null) name=${step// /-}
  api shutdown sessions server w/s >/dev/null # It closes the idle connections, each of which could cost a repeat.
  curl "${each[@]}" "https://127.0.0.1:8002/$first" \
    --next "${each[@]}" -w '%{http_code}' -X "$method" -d order "https://127.0.0.1:8002/$second?$name" >"$name"
done
finish
for step in "${steps[@]}"; do
  name=${step// /-}
  logged=$(grep -F "?$name " lines | cut -d' ' -f2 | sorted | xargs)
  echo "$step: $(cat "$name"), run $(grep -cF "?$name" seen), logged $logged"
done
#> 1.1 keep die POST: 502, run 1, logged 502
#> 1.1 keep reset PATCH: 502, run 2, logged -1 502
#> 1.1 last close POST: 200, run 1, logged -1 200
#> 1.1 keep die PUT: 502, run 2, logged 502
#> 1.1 stall close POST: 200, run 1, logged -1 200
#> 2 keep die POST: 502, run 1, logged 502
#> 2 keep reset PATCH: 502, run 2, logged -1 502
#> 2 last close POST: 200, run 1, logged -1 200
#> 2 keep die PUT: 502, run 2, logged 502
#> 2 stall close POST: 200, run 1, logged -1 200
