# ACME reaches a CA whose name only the proxy knows. A refusal does not show the proxy's password.
# shellcheck shell=bash source=/dev/null
. "$0/acme_lib.sh"
echo subjectAltName=IP:127.0.0.1,DNS:ca.test >ext; signed server /CN=server ca -extfile ext
cat >tunnel <<'C'
while read -r line && [ "${#line}" -gt 1 ]; do
  [[ $line != "Proxy-Authorization: Basic $(printf lb:s3cret | base64)"* ]] || known=1
done
if [ -z "$known" ]; then
  printf 'HTTP/1.1 407 Who\r\nProxy-Authenticate: Basic realm="p"\r\nContent-Length: 0\r\nConnection: close\r\n\r\n'
  exit
fi
printf 'HTTP/1.1 200 OK\r\n\r\n'; exec socat - TCP:127.0.0.1:9001
C
socat TCP-LISTEN:3128,bind=127.0.0.1,fork,reuseaddr 'EXEC:bash tunnel' 2>/dev/null &
until_true listens 3128
mock_ca; configure https://ca.test:9001/directory
https_proxy=http://lb:wr0ng@127.0.0.1:3128 start
until_true grep -q 'tried again' log; grep -o 407 log | uniq; grep -c wr0ng log
stop
#> 407
#> 0
https_proxy=http://lb:s3cret@127.0.0.1:3128 start
until_true serves 01; served -serial
#> serial=01
