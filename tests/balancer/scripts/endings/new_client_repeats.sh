# curl repeats a request that met the close of an idle connection, and none that a server died over on a new one.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
mortal; certificate
serve <<'X'
listen w
  bind 127.0.0.1:8002 ssl crt site.pem
  server s 127.0.0.1:9000
X
for version in 1.1 2; do
  for steps in 'close die POST' 'close die DELETE' 'last close POST'; do
    read -r first second method <<<"$steps"
    each=(-sk -m 30 "--http$version" -o /dev/null) target="/$second?$version$method"
    status=$(curl "${each[@]}" "https://127.0.0.1:8002/$first" \
      --next "${each[@]}" -w '%{http_code}' -X "$method" "https://127.0.0.1:8002$target")
    echo "$version $steps: $status, run $(held "$target")"
  done
done
#> 1.1 close die POST: 502, run 1
#> 1.1 close die DELETE: 502, run 1
#> 1.1 last close POST: 200, run 1
#> 2 close die POST: 502, run 1
#> 2 close die DELETE: 502, run 1
#> 2 last close POST: 200, run 1
