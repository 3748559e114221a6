# A compressed response varies by Accept-Encoding, which joins the server's own Vary line.
# shellcheck shell=bash
serve <<'C'
listen b
  bind 127.0.0.1:8002
  compression algo gzip
  server s 127.0.0.1:9001
frontend out
  bind 127.0.0.1:9001
  http-after-response add-header vary %[var(txn.one)] if { var(txn.one) -m found }
  http-request set-var(txn.one) req.fhdr(one)
  http-request set-var(txn.two) req.fhdr(two)
  http-after-response add-header vary %[var(txn.two)] if { var(txn.two) -m found }
  http-request return status 200 content-type text/plain string hello
C
vary() { get --compressed -D - -o /dev/null 127.0.0.1:8002 "$@" | tr -d '\r' | grep -i ^vary | paste -sd'|'; }
vary; vary -H 'one: Cookie'; vary -H 'one: Cookie' -H 'two: Origin'; vary -H 'one: Cookie, accept-encoding'
vary -H 'one: Accept-Encoding' -H 'two: Origin'; vary -H 'one: *'; vary -H 'one;'
finish
#> vary: Accept-Encoding
#> vary: Cookie,Accept-Encoding
#> vary: Cookie|vary: Origin,Accept-Encoding
#> vary: Cookie, accept-encoding
#> vary: Accept-Encoding|vary: Origin
#> vary: *,Accept-Encoding
#> vary: Accept-Encoding
