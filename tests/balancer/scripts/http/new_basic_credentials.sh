# A rule sees the user in each spelling of its base64: plain, with spare bits, with inner padding, and with a blank.
# shellcheck shell=bash
serve <<'C'
frontend f
  bind 127.0.0.1:8002
  http-request return content-type text/plain lf-string "<%[http_auth_user]> <%[req.fhdr(authorization),bytes(6),b64dec]>\n"
C
for text in YjpwcA== YjpwcB== Yg==OnBw 'Yjpw cA==' Yg==On.w; do get -H "authorization: Basic $text" 127.0.0.1:8002; done
finish
#> <b> <b:pp>
#> <b> <b:pp>
#> <b> <b:pp>
#buoy> <b> <>
#haproxy> <> <>
#> <> <>
