# ACME takes a key in its own file, and curves by their OpenSSL names.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
cp server.pem app.pem
for change in 's/app.pem/& key key/' s/P-256/secp384r1/; do
  configure https://127.0.0.1:9001/directory; sed -i "$change" haproxy.cfg
  "$HAPROXY" -q -c -f haproxy.cfg; echo "status $?"
done
#> status 0
#> status 0
