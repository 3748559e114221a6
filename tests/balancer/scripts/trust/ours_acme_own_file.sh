# A certificate that the operator puts into the file is served after a reload, and is not overwritten.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
echo subjectAltName=DNS:app.test >ext; signed bought /CN=app.test ca -extfile ext -set_serial 9; sleep 1
mock_ca; configure https://127.0.0.1:9001/directory; start; until_true serves 01
until_true is Scheduled
# The state file may well change between the copy and the reload.
cp bought.pem app.pem; touch -d '+1 min' ./*.state
sed -i '/[ug]id 65534/d' haproxy.cfg; reload; served -serial; cmp -s bought.pem app.pem && echo kept
# A renewal keeps a copy of it, and leaves alone a file that has not been loaded yet.
api acme renew app.pem; until_true serves 02; until_true is Scheduled; cmp -s bought.pem .app.pem.replaced && echo copied
cp bought.pem app.pem; api acme renew app.pem; until_true serves 03; until_true is Scheduled
reload; served -serial
#> serial=09
#> kept
#> copied
#> serial=09
