# A certificate that the operator puts into the file is served after a reload, and is not overwritten.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
echo subjectAltName=DNS:app.test >ext; signed bought /CN=app.test ca -extfile ext -set_serial 9; sleep 1
mock_ca; configure https://127.0.0.1:9001/directory; start; until_true serves 01
until_true is Scheduled # The end of the order still writes the state file, and the later file wins.
cp bought.pem app.pem; reload; served -serial; cmp -s bought.pem app.pem && echo kept
#> serial=09
#> kept
