# The recipes of docs/recipes.md do what that page says. Their lines are read from it.
# shellcheck shell=bash
page="$0/../../docs/recipes.md"
export no_proxy='*'
for host in 21 22 23 24; do ip address add "192.168.4.$host/32" dev lo; done
python3 "$0/recipes/servers.py" &
until_true curl -s -m 30 -o /dev/null 192.168.4.24:8080

block() { # block HEADING: the lines of haproxy.cfg below it
  awk -v heading="$1" '/^#/ { inside = $0 == heading } inside && sub(/^    /, "") && !/^buoy /' "$page"
}
recipe() { # recipe TITLE: ends the previous recipe, and runs this one
  [ -z "${p:-}" ] || { kill "$p"; wait "$p"; rm -f sock; }
  echo "$1:"
  { block "# Recipes for the balancer"; block "## $1"; } | sed "s,/etc/haproxy,$PWD," >sections
  serve "  log stdout local0" <sections
}
is_down() { api show stat | grep -q "^web,$1,.*,DOWN,"; }
distinct() { sorted | uniq | xargs; }

recipe "Health checks"
until_true is_down web1
get "127.0.0.1/[1-4]" | distinct

mkdir certs
for site in www shop; do
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$site.example.com" \
    -keyout - 2>/dev/null >"certs/$site.pem"
done
recipe "Two sites on one address"
for site in www shop; do
  get --cacert "certs/$site.pem" --connect-to ::127.0.0.1: -H "Host: ${site^^}.example.com:443" \
    "https://$site.example.com/[1-20]" | distinct
done

recipe "Routing by path"
get "127.0.0.1/{api,api/users,apiary}" | xargs

recipe "Sticky sessions"
get -c jar 127.0.0.1
get -b jar "127.0.0.1/[1-4]" | distinct
get "127.0.0.1/[1-4]" | distinct
api set server web/web1 state maint
get -b jar 127.0.0.1

recipe "The client's address"
get --interface 127.0.0.9 -H 'X-Forwarded-For: 192.0.2.1' -H 'X-Forwarded-Proto: https' 127.0.0.1/forwarded

recipe "A rate limit"
# The requests of one client are slow under a stall, so only the first hundred and the end are judged.
get -o /dev/null -w '%{http_code}\n' "127.0.0.1/[1-100]" | distinct
is_refused() { get -o /dev/null -w '%{http_code}\n' "127.0.0.1/[1-20]" | grep -q 429; }
until_true is_refused
get --interface 127.0.0.9 127.0.0.1

recipe "WebSockets"
python3 "$0/recipes/servers.py" websocket

echo "<h1>Back soon</h1>" >maintenance.html
recipe "A maintenance page"
api set server web/web1 state maint
get 127.0.0.1
api set server web/web2 state maint
get -w '%{http_code} %{content_type}\n' 127.0.0.1

echo "recipes: $(grep -c '^## ' "$page")"
#> Health checks:
#> 22
#> Two sites on one address:
#> 21 22
#> 23 24
#> Routing by path:
#> 23 23 21
#> Sticky sessions:
#> 21
#> 21
#> 21 22
#> 22
#> The client's address:
#> 127.0.0.9 http
#> A rate limit:
#> 200
#> 21
#> WebSockets:
#> HTTP/1.1 101 Switching Protocols
#> ping
#> A maintenance page:
#> 22
#> <h1>Back soon</h1>
#> 503 text/html
#> recipes: 8
