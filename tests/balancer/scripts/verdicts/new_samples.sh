# Samples whose results in HAProxy 3.2 are not those of 2.6, and rand after a second start.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
converters=("json_query('\$.a')" "json_query('\$.a',int)" "jwt_payload_query('\$.a')" 'word(2,/)' 'word(-1,/)' url_dec)
sections() {
  printf '%s\n' 'frontend f' 'bind 127.0.0.1:8002' 'option http-buffer-request' \
    'http-request deny if { method -i link put DELETE }' 'http-request set-var(txn.r) str(none)' \
    'http-request set-var-fmt(txn.r) %[rand]-%[rand]-%[rand] if { path /rand }'
  for i in "${!converters[@]}"; do echo "http-request set-var(txn.r) req.body,${converters[i]} if { path /$i }"; done
  echo 'http-request return content-type a/b lf-string <%[var(txn.r)]>'
}
try() { for value in "${@:2}"; do echo "$value ${converters[$1]} $(text "8002/$1" -d "$value")"; done; }
serve < <(sections)
first=$(text 8002/rand)
try 0 '{"a":[]}' '{"a":[ "x", {"y":[1]} ]}' '{"a":[1' '{"a":{}}' '{"b":[1,],"a":2}' '{"a":1e999}'
try 1 '{"a":[1]}' '{"a":"x"}' '{"a":"12"}' '{"a":9007199254740991}' '{"a":9007199254740993}'
try 2 "e30.$(printf '{"a":["ops","x"] }' | base64)"{.e30,,.e30.e30}
try 3 /a/ /a// /a/b
try 4 '' // /a/
try 5 a%00b a%30b
for method in LINK Link PUT put DELETE delete; do echo "$method $(code 8002/ -X $method)"; done
again '' < <(sections)
[ "$(text 8002/rand)" = "$first" ] || echo 'rand differs'
#> {"a":[]} json_query('$.a') <[]>
#> {"a":[ "x", {"y":[1]} ]} json_query('$.a') <[ "x", {"y":[1]} ]>
#> {"a":[1 json_query('$.a') <none>
#> {"a":{}} json_query('$.a') <none>
#> {"b":[1,],"a":2} json_query('$.a') <2>
#> {"a":1e999} json_query('$.a') <inf>
#> {"a":[1]} json_query('$.a',int) <[1]>
#> {"a":"x"} json_query('$.a',int) <x>
#> {"a":"12"} json_query('$.a',int) <12>
#> {"a":9007199254740991} json_query('$.a',int) <9007199254740991>
#> {"a":9007199254740993} json_query('$.a',int) <none>
#> e30.eyJhIjpbIm9wcyIsIngiXSB9.e30 jwt_payload_query('$.a') <["ops","x"]>
#> e30.eyJhIjpbIm9wcyIsIngiXSB9 jwt_payload_query('$.a') <["ops","x"]>
#> e30.eyJhIjpbIm9wcyIsIngiXSB9.e30.e30 jwt_payload_query('$.a') <["ops","x"]>
#> /a/ word(2,/) <none>
#> /a// word(2,/) <none>
#> /a/b word(2,/) <b>
#>  word(-1,/) <none>
#> // word(-1,/) <none>
#> /a/ word(-1,/) <a>
#> a%00b url_dec <none>
#> a%30b url_dec <a0b>
#> LINK 403
#> Link 403
#> PUT 200
#> put 403
#> DELETE 403
#> delete 200
#> rand differs
