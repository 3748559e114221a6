# A check names the line and the cause of a damage in any kind of PEM file.
# shellcheck shell=bash source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=site; openssl x509 -in site.pem -out crt
check() { # check OPTIONS of bind [LINES of global]
  { listen 8001 "${2:-}"; printf '  bind :8443 ssl %b\n' "$1"; } >haproxy.cfg
  "$HAPROXY" -c -f haproxy.cfg >said 2>&1; echo "exit $?"
  grep -o "'[a-z/.]*' is \(damaged.*\|encrypted\)" said | sed "s/line $(wc -l <crt):/its last line:/" | sorted
}
mkdir cas
{ head -c -1 crt; cat crt; } >cas/joined.pem; cp crt cas/good.pem
{ echo; sed '2s/^\(.\{5\}\)..../\1AAAA/' crt; } >cas/later.pem
{ echo; sed 1d crt; cat site.pem; } >headless.pem
cp site.pem other.pem; sed 3d crt >other.pem.issuer
openssl pkey -in key -pubout | sed '3s/^./!/' >jwt.pem
printf -- '-----BEGIN DH PARAMETERS-----\nMIIB\n' >dh.pem
check 'crt headless.pem crt other.pem verify required ca-file cas
  acl signed http_auth_bearer,jwt_verify(ES256,jwt.pem) -m int 1' '  ssl-dh-param-file dh.pem'
rm cas/joined.pem; check 'crt site.pem verify required ca-file cas'
{ head -c -1 crt; cat key; } >joined.pem
{ cat crt; openssl pkey -in key -aes128 -passout pass:secret; } >locked.pem
check 'crt joined.pem\n  bind :8444 ssl crt locked.pem'
# None of these is damage.
{ printf '\357\273\277'; sed 's/$/\r/' crt; sed 's/^/# /' crt; sed '1s/^/#/' crt; openssl x509 -in crt -text
  sed 's/$/\f/' crt; tail -1 crt; [ "$(uname -m)" != x86_64 ] || sed 's/$/\xc2\xa0/' crt
  head -c -1 key; } >untidy.pem
check 'crt untidy.pem verify required ca-file untidy.pem'
#> exit 1
#> 'cas/joined.pem' is damaged at its last line: a newline is missing after -----END CERTIFICATE-----.
#> 'dh.pem' is damaged at line 1: the DH PARAMETERS that begins there is cut off: it has no END line.
#> 'headless.pem' is damaged at its last line: this END line has no BEGIN line.
#> 'jwt.pem' is damaged at line 3: found the byte 0x21, expected base64.
#> 'other.pem.issuer' is damaged at line 1: the CERTIFICATE that begins there is incomplete: a line or a character is missing.
#> exit 1
#> 'cas/later.pem' is damaged at line 2: the CERTIFICATE that begins there cannot be decoded.
#> exit 1
#> 'joined.pem' is damaged at its last line: a newline is missing after -----END CERTIFICATE-----.
#> 'locked.pem' is encrypted
#> exit 0
