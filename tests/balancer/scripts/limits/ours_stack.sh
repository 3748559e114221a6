# No length or depth in a configuration overflows a stack or a buffer. ACLs past their limit fail the request.
# shellcheck shell=bash
long=$(head -c 900000 /dev/zero | tr '\0' a)
serve "  h1-case-adjust $long A${long:1}" <<END
frontend deep
  bind 127.0.0.1:8002
  acl a0 always_true
$(seq 20000 | awk '{ print "  acl a" $1 " acl(a" $1 - 1 ")" }')
  acl b0 always_true
$(seq 50 | awk '{ print "  acl b" $1 " acl(b" $1 - 1 ",b" $1 - 1 ")" }')
  http-request return status 201 if { path /100 } a100
  http-request return status 202 if { path /deep } !a20000
  http-request return status 203 if { path /wide } !b50
  http-request set-var(txn.a) str({}),json_query(\$.$long)
  http-request return status 204
listen names
  bind 127.0.0.1:8003
  server s '127.0.0.1:8001$(yes "\$x" | head -200000 | tr -d '\n')'
listen cookies
  bind 127.0.0.1:8005
  cookie a rewrite
  server s 127.0.0.1:8006 cookie ${long::2000}
listen many
  bind 127.0.0.1:8006
  http-request return status 200
$(yes '  http-after-response add-header set-cookie a=b' | head -90)
listen case
  bind 127.0.0.1:8004
  option h1-case-adjust-bogus-server
  server s 127.0.0.1:8001
END
for path in 100 deep wide json; do get -o /dev/null -w '%{http_code}\n' "127.0.0.1:8002/$path"; done
#> 201
#> 500
#> 500
#> 204
get 127.0.0.1:8003
#> hello
get 127.0.0.1:8005
#> no answer
get 127.0.0.1:8004
#> hello
grep -o -m1 'the ACLs that lead.*' log; : >log
#> the ACLs that lead to 'a19899' nest more than 100 levels deep, or name others more than 100000 times.
