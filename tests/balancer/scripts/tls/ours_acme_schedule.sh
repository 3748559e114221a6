# The CA's Retry-After outlives a reload, a broken response ends one attempt only, and ARI brings a renewal forward.
# shellcheck shell=bash
# shellcheck source=../acme_lib.sh
. "$0/acme_lib.sh"
mock_ca; configure https://127.0.0.1:9001/directory
printf '429 90000 {"detail":"zu viele f\374r\\nheute"}' >refusal
start; until_true grep -q 'tried again' log; grep -o 'an order.*' log; state
rm refusal; reload; state; api acme status | tail -1 | cut -f7 | cut -d' ' -f1; cat requests
api acme renew app.pem; until_true serves 01; until_true is Scheduled
touch urgent; reload; until_true serves 02
stop; tail -n +2 requests
#> an order: zu viele f?r?heute (status 429). It is tried again in 1500 min.
#> Failed
#> Scheduled
#> 1d
#> order
#> order
#> challenge 1
#> renewal info of 1
#> order that replaces 1
#> challenge 2
