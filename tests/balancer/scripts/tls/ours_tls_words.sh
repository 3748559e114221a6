# Words of later versions for certificates: stores with names, those of a whole frontend, default ones, signature algorithms, an authority's key with a password.
. "$0/tls_lib.sh"
for n in one two three four; do certificate $n ec /CN=$n.test; done
mkdir keys; openssl pkey -in two.pem -out keys/two.key; openssl x509 -in two.pem -out two.crt; openssl x509 -in two.pem >mixed; openssl pkey -in one.pem >>mixed
{ openssl x509 -in one.pem; openssl pkcs8 -topk8 -in one.pem -passout pass:secret; } >locked
cat > haproxy.cfg <<L
global
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
crt-store site
  key-base $PWD/keys
  load crt two.crt key two.key alias second
  load crt mixed key two.key
frontend a
  bind 127.0.0.1:8001
  bind 127.0.0.1:8443 ssl crt one.pem default-crt @site/second no-alpn
  bind 127.0.0.1:8444 ssl crt one.pem sigalgs ECDSA+SHA384
  bind 127.0.0.1:8445 ssl crt @site/mixed
  bind 127.0.0.1:8446 ssl crt one.pem generate-certificates ca-sign-file locked ca-sign-pass secret
  ssl-f-use crt three.pem ssl-min-ver TLSv1.3
  ssl-f-use crt four.pem
  http-request return status 200
L
"$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
up 8001
hello -noservername -alpn h2
for name in one.test two.test three.test four.test; do hello -servername $name; done
hello -servername three.test -tls1_2
port() { openssl s_client -nameopt oneline -connect 127.0.0.1:$1 "${@:2}" </dev/null 2>&1 | sed -n 's/^subject=//p; s/^Peer signing digest: //p; s/.*alert number/alert/p'; }
port 8444 -tls1_2
port 8444 -tls1_2 -sigalgs ECDSA+SHA256
port 8445
port 8446 -servername new.test
kill $p; wait $p
#> CN=two.test ECDSA
#> CN=one.test ECDSA
#> CN=two.test ECDSA
#> CN=three.test ECDSA
#> CN=four.test ECDSA
#> alert 70
#> CN = one.test
#> SHA384
#> alert 40
#> CN = two.test
#> SHA256
#> CN = one.test, CN = new.test
#> SHA256
