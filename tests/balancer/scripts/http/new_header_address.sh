# hdr_ip reads an IPv6 address in brackets.
# shellcheck shell=bash
serve <<'C'
frontend f
  bind 127.0.0.1:8002
  http-request return status 200 content-type text/plain lf-string "<%[req.hdr_ip(x-from)]>\n"
C
for from in '[2001:db8::7]' 2001:db8::7 '[192.0.2.1]' '[]' '[::1'; do get -H "x-from: $from" 127.0.0.1:8002; done
finish
#> <2001:db8::7>
#> <2001:db8::7>
#> <>
#> <>
#> <>
