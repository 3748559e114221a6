# Which certificate a client gets: by the name that it asks for, and by the keys that it can check.
. "$0/tls_lib.sh"
certificate one rsa /CN=one.test
certificate two ec /CN=two.test -addext subjectAltName=DNS:two.test,DNS:other.test
certificate wild rsa /CN=wild
certificate both.rsa rsa /CN=both.test; mv both.rsa.pem both.pem.rsa
certificate both.ec ec /CN=both.test; mv both.ec.pem both.pem.ecdsa
cat > list <<'L'
# a comment
wild.pem *.wild.test !not.wild.test
two.pem [alpn http/1.1,foo ssl-min-ver TLSv1.3] named.test
L
proxy() { # proxy OPTIONS of bind
  listen 8001 > haproxy.cfg; sed -i "s/nbthread 1/nbthread 1\n  ssl-default-bind-curves X25519:P-256/" haproxy.cfg
  echo "  bind 127.0.0.1:8443 ssl $*" >> haproxy.cfg
  "$HAPROXY" -db -f haproxy.cfg 2>log & p=$!
  up 8001
}
proxy crt one.pem crt two.pem crt both.pem crt-list list
hello -noservername
for name in one.test ONE.test two.test other.test x.wild.test not.wild.test x.y.wild.test wild.test nobody.test; do
  echo "$name: $(hello -servername $name)"
done
hello -servername both.test
hello -servername both.test -tls1_2 -cipher ECDHE-RSA-AES128-GCM-SHA256
hello -servername named.test -alpn h2,foo
hello -servername named.test -tls1_2
hello -servername one.test -tls1_2 -alpn foo
kill $p; wait $p
proxy strict-sni crt one.pem
hello -noservername
hello -servername one.test
hello -servername two.test
kill $p; wait $p
mkdir folder; cp two.pem folder/b; cp one.pem folder/c; echo no > folder/x.issuer; echo no > folder/.hidden
proxy crt folder alpn http/1.1
hello -noservername -alpn http/1.1
hello -servername one.test -alpn http/1.0
kill $p; wait $p
#> CN=one.test RSA-PSS
#> one.test: CN=one.test RSA-PSS
#> ONE.test: CN=one.test RSA-PSS
#> two.test: CN=two.test ECDSA
#> other.test: CN=two.test ECDSA
#> x.wild.test: CN=wild RSA-PSS
#> not.wild.test: CN=one.test RSA-PSS
#> x.y.wild.test: CN=one.test RSA-PSS
#> wild.test: CN=one.test RSA-PSS
#> nobody.test: CN=one.test RSA-PSS
#> CN=both.test ECDSA
#> CN=both.test RSA-PSS
#> CN=two.test ECDSA alpn foo
#> alert 70
#> CN=one.test RSA-PSS
#> alert 112
#> CN=one.test RSA-PSS
#> alert 112
#> CN=two.test ECDSA alpn http/1.1
#> CN=one.test RSA-PSS
