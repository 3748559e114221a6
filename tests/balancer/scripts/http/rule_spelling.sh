# "OR" may be in capitals, and a dot ends the name of a variable.
# shellcheck shell=bash
export SITE=shop
serve <<'C'
frontend f
  bind 127.0.0.1:8002
  acl a path /a
  acl b path /b
  http-request return status 200 content-type text/plain string "$SITE.example.org ${SITE}.b $.SECTION.c\n" if a OR b
  http-request return status 200 content-type text/plain string "neither\n" unless a Or b
C
get 127.0.0.1:8002/a; get 127.0.0.1:8002/b; get 127.0.0.1:8002/c
finish
#> shop.example.org shop.b f.c
#> shop.example.org shop.b f.c
#> neither
