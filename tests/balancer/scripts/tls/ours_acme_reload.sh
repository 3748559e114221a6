# A balancer without privileges places one order, although it is reloaded during it, after it, and restarted.
# shellcheck shell=bash
# shellcheck source=../acme_lib.sh
. "$0/acme_lib.sh"
mock_ca; configure https://127.0.0.1:9001/directory
touch hold; start; until_true grep -q challenge requests
reload; state; rm hold; until_true serves 01; until_true is Scheduled
get 127.0.0.1:8080/token-1; echo; test -e app.pem || echo "no file yet"
stop; start; served -serial; state; until_true grep -q 'renewal info' requests
stat -c '%a %U %n' app.pem own.account.key own.account.key.state
until_true grep -q renewal: own.account.key.state
reload; served -serial; state; grep -c certificate: own.account.key.state
stop; cat requests
#> Running
#> token-1.
#> no file yet
#> serial=01
#> Scheduled
#> 600 root app.pem
#> 600 root own.account.key
#> 600 root own.account.key.state
#> serial=01
#> Scheduled
#> 0
#> order
#> challenge 1
#> renewal info of 1
