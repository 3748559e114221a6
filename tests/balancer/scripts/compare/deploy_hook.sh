# An ACME client's deploy hook adds a certificate without a reload, and renews it: by the stats socket and the master's.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca; certificate a ec /CN=a.test; mkdir certs; cp a.pem certs
{ listen 8001 "  stats socket $PWD/sock level admin"; echo "  bind 127.0.0.1:8443 ssl crt $PWD/certs/"; } >haproxy.cfg
"$HAPROXY" -W -S "$PWD/master" -db -f haproxy.cfg >log 2>&1 & up 8001
deploy() { # deploy NAME SERIAL: puts a certificate where acme.sh keeps those that it was issued, and deploys it
  local at="home/$1_ecc"
  mkdir -p "$at"; signed new "/CN=$1" ca -set_serial "$2"; cp key "$at/$1.key"
  openssl x509 -in new.pem -out "$at/$1.cer"; openssl x509 -in ca.pem -out "$at/ca.cer"
  cat "$at/$1.cer" "$at/ca.cer" >"$at/fullchain.cer"; echo "Le_Domain='$1'" >"$at/$1.conf"
  DEPLOY_HAPROXY_HOT_UPDATE=yes DEPLOY_HAPROXY_PEM_PATH="$PWD/certs" "$BUOY_ORIGINALS/usr/share/acme.sh/acme.sh" \
    --home "$PWD/home" --server http://127.0.0.1:9/directory --deploy --deploy-hook haproxy --ecc -d "$1" >>log 2>&1 ||
    echo "the hook has failed"
  openssl s_client -connect 127.0.0.1:8443 -servername "$1" </dev/null 2>/dev/null | openssl x509 -noout -serial
}
export DEPLOY_HAPROXY_STATS_SOCKET="UNIX:$PWD/sock"
deploy b.test 1; deploy b.test 2
export DEPLOY_HAPROXY_MASTER_CLI="UNIX:$PWD/master"
deploy c.test 3; deploy c.test 4
#> serial=01
#> serial=02
#> serial=03
#> serial=04
