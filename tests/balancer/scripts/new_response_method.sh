# Response rules know the method that the client sent, if it is a standard one.
# shellcheck shell=bash
serve <<'X'
listen l
  bind 127.0.0.1:8002
  log stdout format raw local0
  log-format "%ST %[method]"
  http-request set-method GET
  http-response set-header preflight yes if METH_OPTIONS
  http-after-response set-header asked "<%[method]>"
  server s 127.0.0.1:8001
X
for method in OPTIONS GET PURGE; do
  get -X $method -o /dev/null -w '%header{asked}%header{preflight}\n' 127.0.0.1:8002
done
# A malformed request does not inherit the method of the one before it.
get -o /dev/null 127.0.0.1:8002 --next -s -m 30 -o /dev/null -X "a b c" 127.0.0.1:8002
finish; grep ^400 lines
#> <OPTIONS>yes
#> <GET>
#> <>
#> 400 -
