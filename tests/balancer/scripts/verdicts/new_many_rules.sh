# The last deny rule holds, however much memory the rules before it have used.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
rules() { # rules COUNT RULE: @ is the rule's number
  printf 'frontend f\n  bind 127.0.0.1:8002\n  option http-buffer-request\n'
  for i in $(seq "$1"); do echo "  http-request ${2//@/$i}"; done
  echo '  http-request deny if { var(txn.v) -m sub bad }'
  echo '  http-request return'
}
path='deny unless !{ path,regsub(x,y) /y@ }'
serve < <(rules 400 "$path")
echo "default buffer: $(code 8002/x400) $(code 8002/x)"
again 'tune.bufsize 8000000' < <(rules 2 "$path")
echo "large buffer: $(code 8002/x2) $(code 8002/x)"
again 'tune.bufsize 65536' < <(rules 700 'deny if { req.body,url_dec,upper -m end A@. }')
echo "conditions on a body: $(code 8002/ -d "$(many 55000)700.") $(code 8002/ -d "$(many 55000)")"
again 'tune.bufsize 65536' < <(rules 700 'set-var(txn.v) req.body,lower,regsub(a@-,bad)')
echo "variables from a body: $(code 8002/ -d "$(many 55000)700-") $(code 8002/ -d "$(many 55000)")"
again < <(rules 1 'deny if { req.body,regsub(a,bb,g) -m beg bb }')
echo "a result beyond the buffer: $(code 8002/ -d "$(many 12000)")"
#> default buffer: 403 200
#> large buffer: 403 200
#> conditions on a body: 403 200
#> variables from a body: 403 200
#> a result beyond the buffer: 403
