# The site of docs/web-site.md and the recipes of docs/recipes.md do what those pages say. Their lines are read from
# them. Each recipe is added to the site alone, and then all are added together.
# RealTime: over a thousand requests must fall into the window of the rate limit.
# shellcheck shell=bash
export no_proxy='*'
for host in 21 22 23 24; do ip address add "192.168.4.$host/32" dev lo; done
ip address add 203.0.113.5/32 dev lo
python3 "$0/recipes/servers.py" &
until_true curl -s -m 30 -o /dev/null 192.168.4.24:8080
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=www.example.com -keyout - \
  2>/dev/null >site.pem
echo "<h1>Back soon</h1>" >maintenance.html
here=$0 site=https://www.example.com

start() { # start [TITLE...]: ends the previous balancer, and runs the site with these recipes
  [ -z "${p:-}" ] || { kill "$p"; wait "$p"; rm -f sock; }
  python3 "$here/recipes/compose.py" "$@" |
    sed "s,/etc/haproxy,$PWD,; s,/run/haproxy/admin.sock,$PWD/sock,; s,/dev/log,stdout,; /^  \(user\|group\) /d" >cfg
  "$HAPROXY" -c -f cfg 2>&1 | grep -E 'WARNING|ALERT'
  "$HAPROXY" -db -f cfg >lines 2>log & p=$!
  until_true test -S sock
  up 80
}
visit() { get --interface "$source" --cacert site.pem --connect-to ::127.0.0.1: "$@"; }
codes() { visit -o /dev/null -w '%{http_code}\n' "$@"; }
is_down() { api show stat | grep -q "^web,$1,.*,DOWN,"; }
distinct() { sorted | uniq | xargs; }

the_site() {
  source=127.0.0.1
  get -o /dev/null -w '%{http_code} %{redirect_url}\n' -H 'Host: www.example.com' '127.0.0.1/a?b'
  visit -o /dev/null -w 'HTTP/%{http_version}\n' $site
  visit "$site/[1-20]" | distinct
  visit --interface 127.0.0.9 -H 'X-Forwarded-For: 192.0.2.1' -H 'x-forwarded-proto: http' -H 'Forwarded: for=a' \
    -H 'X-FORWARDED-HOST: a' -H 'X-Real-IP: 192.0.2.1' $site/forwarded
}
health_checks() {
  get -o /dev/null 192.168.4.21:8080/fall-ill
  until_true is_down web1
  visit "$site/[1-4]" | distinct
  get -o /dev/null 192.168.4.21:8080/recover
  api set server web/web1 health up
}
routing() { visit "$site/{api,api/users,apiary}" | sed 's/2[12]/web/' | xargs; }
sticky_sessions() {
  first=$(visit -D headers -c jar $site)
  grep -ic '^set-cookie: SERVER=.*HttpOnly; Secure' headers
  visit -b jar "$site/[1-20]" | distinct | sed "s/$first/same/"
  api set server "web/web${first#2}" state maint
  visit -b jar $site | sed "s/$first/same/; s/2[12]/other/"
  api set server "web/web${first#2}" state ready
  api set server "web/web${first#2}" health up
}
is_refused() { codes "$@" | grep -q 429; }
rate_limit() {
  # The requests of one client are slow under a stall, so only the first ones and the end are judged.
  { codes "$site/[1-300].png"; codes "$site/[1-100]"; } | distinct
  is_refused "$site/[1-150]" || is_refused "$site/[1-150]" || echo "pages are not limited"
  until_true is_refused --interface 127.0.0.8 "$site/[1-1100].png"
  codes --interface 127.0.0.9 $site
}
address() {
  for client in 203.0.113.5 127.0.0.9; do
    visit --interface $client -H 'X-Forwarded-For: 192.0.2.1, 192.0.2.2' $site/forwarded
  done
}
address_in_tcp() { python3 "$here/recipes/servers.py" tcp; }
websockets() { python3 "$here/recipes/servers.py" websocket; }
maintenance_page() {
  api set server web/web1 state maint
  visit $site
  api set server web/web2 state maint
  visit -w '%{http_code} %{content_type}\n' $site
}

recipes=("health_checks:Health checks" "routing:Routing by path"
  "sticky_sessions:Sticky sessions" "rate_limit:A rate limit" "address:The client's address"
  "address_in_tcp:The client's address in TCP" "websockets:WebSockets" "maintenance_page:A maintenance page")
try() { # try NUMBER: each recipe has its own client, so that the rate limit does not add them up
  source=127.0.1.$(($1 + 1))
  echo "${recipes[$1]#*:}:"
  "${recipes[$1]%%:*}"
}
start
the_site >alone
for number in "${!recipes[@]}"; do
  start "${recipes[$number]#*:}"
  try "$number" >>alone
done
cat alone

start "${recipes[@]#*:}"
{ the_site; for number in "${!recipes[@]}"; do try "$number"; done; } >together
diff alone together && echo "the same together"
echo "behind a CDN, each client has its own limit:"
cdn() { codes --interface 203.0.113.5 -H "X-Forwarded-For: $1" "$site/${2:-}"; }
is_limited() { cdn 192.0.2.7 "[1-150]" | grep -q 429; }
until_true is_limited
cdn 192.0.2.8 api

# tests/cluster/e2e/manual/test_certbot.py runs the one that needs certbot.
grep '^## ' "$0/../../../docs/recipes.md" | cut -c4- | grep -vxFf <(printf '%s\n' "${recipes[@]#*:}")
#> 301 https://www.example.com/a?b
#> HTTP/2
#> 21 22
#> x-forwarded-for=127.0.0.9 x-forwarded-proto=https
#> Health checks:
#> 22
#> Routing by path:
#> 23 23 web
#> Sticky sessions:
#> 1
#> same
#> other
#> A rate limit:
#> 200
#> 200
#> The client's address:
#> x-forwarded-for=192.0.2.2 x-forwarded-proto=https
#> x-forwarded-for=127.0.0.9 x-forwarded-proto=https
#> The client's address in TCP:
#> 127.0.0.9 hello
#> WebSockets:
#> HTTP/1.1 101 Switching Protocols
#> ping
#> A maintenance page:
#> 22
#> <h1>Back soon</h1>
#> 503 text/html
#> the same together
#> behind a CDN, each client has its own limit:
#> 200
#> A wildcard certificate
