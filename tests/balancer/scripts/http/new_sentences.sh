# Sentences of the 3.2 manual on rules, errors and variables. Each line below is rules, and what a client gets of them:
# the status, the field "x" or "location", and the cookie that is set. "SAY" stands for a rule that answers with "x".
sed -n 's/^#> \(.*\) =>.*/\1/p' "$0/$1.sh" > asked
awk '{ gsub(/SAY/, "http-request return hdr x"); gsub(/ \| /, "\n  ")
  print "listen l" NR "\n  bind 127.0.0.1:" 8100 + NR "\n  " $0 "\n  server s 127.0.0.1:8001" }' asked > sections
serve '  expose-experimental-directives' < sections
get "127.0.0.1:[8101-$((8100 + $(wc -l < asked)))]/a/b?Q=1&r=2" -H 'host: h' -H 'l: 1, 2' -H 'l: 3' -o /dev/null \
  -w '%{http_code} %header{x}%header{location} %header{set-cookie}\n' | tr -d '\r' | paste asked - | sed 's/\t/ => /; s/ *$//'
#> http-request redirect location /n keep-query => 302 /n?Q=1&r=2
#> http-request redirect location /n?a=b keep-query => 302 /n?a=b&Q=1&r=2
#> http-request redirect location /n set-cookie-fmt a=%[src] => 302 /n a=127.0.0.1; path=/;
#> http-request redirect location /n set-cookie a=b;Secure; => 302 /n a=b;Secure;; path=/;
#> http-request redirect location /n set-cookie a => 302 /n a; path=/;
#> http-request redirect location /n clear-cookie a= => 302 /n a=; path=/; Max-Age=0;
#> http-request redirect prefix / drop-query append-slash code 308 => 308 /a/b/
#> http-request redirect prefix /p append-slash => 302 /p/a/b?Q=1&r=2/
#> http-request redirect location %[var(txn.none)] ignore-empty => 200
#> http-request redirect scheme https drop-query => 302 https://h/a/b
#> http-response redirect location /n code 303 => 303 /n
#> SAY %[query(with_qm)] => 200 ?Q=1&r=2
#> SAY %[baseq] => 200 h/a/b?Q=1&r=2
#> SAY %[req.hdr(l,-2)]/%[req.fhdr_cnt(l)] => 200 2/2
#> SAY %[uuid(7),bytes(14,1)] => 200 7
#> SAY %[str(a),add_item(-,txn.none,b)] => 200 a-b
#> SAY %[str(a_b__c),word(-2,_,0)]/%[str(a_b__c),field(2,_,2)] => 200 a_b/b_
#> http-request set-var(txn.a,ifexists) int(1) | SAY %[var(txn.a,none)] => 200 none
#> http-request set-var(txn.a) int(5) | http-request set-var(txn.a,ifgt) int(3) | http-request set-var(txn.a,iflt) int(1) | SAY %[var(txn.a)] => 200 3
#> http-request set-var(txn.a) str(a) | http-request set-var-fmt(txn.a,ifnotempty) %[var(txn.b)] | SAY %[var(txn.a)] => 200 a
#> http-request set-var(proc.a,ifnotset) int(1) | http-request set-var(proc.a,ifnotset) int(2) | SAY %[var(proc.a)] => 200 1
#> http-request set-var(txn.a) int(1) | SAY %[int(2),unset-var(txn.a)]%[var(txn.a,gone)] => 200 2gone
#> tcp-request connection set-var(sess.a) int(1) | SAY %[var(sess.a)] => 200 1
#> http-request replace-value l ^(.)$ <\1> | SAY %[req.fhdr(l,1)] => 200 <1>,<2>
#> http-request replace-header l ^1(.*) 9\1 | SAY %[req.fhdr(l,1)] => 200 9, 2
#> http-request del-header ^l$ -m reg | SAY %[req.hdr_cnt(l)] => 200 0
#> http-request set-header l %[req.hdr(l)]x | SAY %[req.fhdr(l)] => 200 3x
#> http-request set-query %[var(txn.none)] | SAY %[url] => 200 /a/b?
#> http-request set-pathq /c | http-request set-query z | SAY %[url] => 200 /c?z
#> http-request set-uri http://other/c | SAY %[req.hdr(host)] => 200 other
#> http-request set-uri http://other/c | http-request set-header host third | SAY %[url] => 200 http://third/c
#> http-request set-src ipv6(::2) | http-request set-src-port int(7) | SAY %[src]/%[src_port] => 200 ::2/7
#> http-request allow | http-request deny => 200
#> http-request deny deny_status 429 hdr x y content-type text/plain string no => 429 y
#> http-request deny deny_status 414 => 414
#> http-request deny deny_status 431 => 431
#> http-error status 431 hdr x own content-type text/plain string no | http-request deny deny_status 431 => 431 own
#> http-error status 403 hdr x %[path] content-type text/plain string no | http-request deny => 403 /a/b
#> errorloc303 403 /sorry | http-request deny => 303 /sorry
#> http-request return status 404 default-errorfiles => 404
#> http-request return status 204 hdr x y => 204 y
#> timeout tarpit 1 | http-request tarpit => 500
#> http-response deny => 502
#> http-response return status 201 | http-after-response set-header x %[status] => 201 201
#> http-response set-status 418 | http-after-response allow | http-after-response set-status 419 => 418
#> http-request auth | http-after-response set-header x %[res.fhdr(www-authenticate),word(1,=)] => 401 Basic realm
#> http-request capture path len 2 | http-response set-header x %[capture.req.hdr(0)] => 200 /a
#> http-request set-map(virt@m) a b | SAY %[str(a),map(virt@m)] => 200 b
#> SAY %[str(a),map(opt@none,usual)] => 200 usual
#> http-request set-timeout server 30s | http-response set-header x %[cur_server_timeout] => 200 30000
#> http-request wait-for-body time 60s at-least 1 | SAY %[req.body_size] => 200 0
#> http-request deny if HTTP_3.0 => 200
#> timeout client-hs 60s => 200
#> retry-on 429 421 => 200
#> option tcplog clf => 200
#> compression algo-res gzip | compression type-res text/plain | compression direction response | compression minsize-res 100 => 200
#> stick-table type ip size 1 store gpc0 | http-request track-sc0 src | SAY %[src,table_inc_gpc0] => 200 1
