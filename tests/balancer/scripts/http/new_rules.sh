# Actions, options and log samples that came after 2.6.
cat > mirror.py <<'P'
import http.server
class H(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"])); self.send_response(200)
        self.send_header("connection", "close"); self.send_header("content-length", len(body)); self.end_headers(); self.wfile.write(body)
http.server.HTTPServer(("127.0.0.1", 9001), H).serve_forever()
P
python3 mirror.py 2>/dev/null &
until_true bash -c 'exec 3<>/dev/tcp/127.0.0.1/9001' 2>/dev/null
serve '  http-err-codes 400-499 -404 +201\n  http-fail-codes +501,404' <<'L'
frontend echo
  bind 127.0.0.1:8010
  http-request return status 404 if { path /404 }
  http-request return status 201 if { path /201 }
  http-request return content-type text/plain lf-string "%[req.fhdr_cnt(forwarded)] %[req.fhdr(forwarded)]\n" hdr set-cookie "a=1; path=/" hdr set-cookie b=2
frontend f
  bind 127.0.0.1:8002
  bind 127.0.0.1:8003 accept-proxy
  option accept-unsafe-violations-in-http-request
  log stdout format raw local0
  log-format "%HP %[txn.status] %[server_status] %[txn.sess_term_state] %[txn.conn_retries] %[txn.redispatched] %[bc_be_queue] %[bytes_in,bool] %[bytes_out,bool] %[bc.timer.connect,div(9999)] %[res.timer.data,div(9999)] %[str(e),when(error)] %[str(f),when(forwarded)] %[str(a),when(toapplet)] %[cur_client_timeout] %[var(txn.c)] %[str(slow),when(acl,paused)]"
  acl paused txn.timer.total ge 290
  stick-table type ip size 10 store http_err_cnt,http_fail_cnt,gpc0
  http-request track-sc0 src if { path /404 /201 }
  http-request set-timeout client 70s if { path /201 }
  http-request set-fc-tos int(8)
  http-request pause 100 if { path /pause }
  http-request pause int(100) if { path /pause }
  http-request deny if { path /no }
  http-request return content-type text/plain lf-string "%[fc_pp_tlv(0xe0)] %[fc_pp_tlv(AUTHORITY)] [%[fc_pp_tlv(7)]]\n" if { path /tlv }
  http-response pause 100 if { capture.req.uri -m str /pause }
  http-response set-var(txn.c) res.cook_names if { res.cook_cnt gt 0 }
  http-response set-status 202 if { status 201 }
  http-after-response sc-inc-gpc0(0)
  http-after-response set-log-level silent if { capture.req.uri -m str /all /made }
  use_backend %[path,bytes(1)]
  default_backend plain
backend plain
  option forwarded
  server s 127.0.0.1:8010
backend all
  option forwarded proto host by by_port for
  server s 127.0.0.1:8010
backend made
  option forwarded host-expr str(h.test) by-expr str(me) by_port-expr str(p) for-expr req.hdr(x) for_port-expr req.hdr_val(y)
  server s 127.0.0.1:8010
backend dead
  http-request set-retries 1
  server s 127.0.0.1:9
listen large
  bind 127.0.0.1:8004
  http-request pause 50
  http-request do-resolve(txn.a,silent) str(a.test)
  http-response pause 50
  compression algo-res gzip
  compression minsize-res 1k
  server s 127.0.0.1:9001
resolvers silent
  nameserver n 127.0.0.1:9
  resolve_retries 1
  timeout retry 100
backend stats
  stats uri /stats
L
get 127.0.0.1:8002/{plain,all,made} -H 'forwarded: for=_a'
for x in 1.2.3.4 a/b; do get 127.0.0.1:8002/made -H "x: $x" -H 'y: 5'; done
get 127.0.0.1:8002/all -H 'host: a";for=x'
get 127.0.0.1:8002/{404,201,201,no,dead,stats,pause} >/dev/null
printf '\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x15\1\2\3\4\1\2\3\5\0\1\0\2\xe0\0\2hi\2\0\1aGET /tlv HTTP/1.0\r\n\r\n' | socat -t 30 - tcp:127.0.0.1:8003 | tail -1
for count in 9 90000; do for way in --http1.1 --http2-prior-knowledge; do
  seq $count > sent; get $way --compressed --data-binary @sent -o came -w '%{http_code} [%header{content-encoding}]\n' 127.0.0.1:8004; cmp sent came
done; done
api show table f | grep -o 'gpc0.*'
api 'echo one two'
finish; sed '/^\/pause/!s/ [^ ]*$//' lines | sort
#> 1 for=_a,proto=http;for=127.0.0.1
#> 1 for=_a,proto=http;host="127.0.0.1:8002";by="127.0.0.1:8002";for=127.0.0.1
#> 1 for=_a,host="h.test";by="_me:_p";for="unknown"
#> 1 host="h.test";by="_me:_p";for="1.2.3.4:5"
#> 1 host="h.test";by="_me:_p";for="unknown:5"
#> 1 proto=http;host="";by="127.0.0.1:8002";for=127.0.0.1
#> hi a []
#> 200 []
#> 200 []
#> 200 [gzip]
#> 200 [gzip]
#> gpc0=3 http_err_cnt=2 http_fail_cnt=1
#> one two
#> /201 202 201 -- 0 0 0 1 1 0 0 - f - 70000 -
#> /201 202 201 -- 0 0 0 1 1 0 0 - f - 70000 -
#> /404 404 404 -- 0 0 0 1 1 0 0 - f - 60000 -
#> /dead 503 0 SC 1 0 0 1 1 0 0 e f - 60000 -
#> /no 403 0 PR 0 0 0 1 1 0 0 e - - 60000 -
#> /pause 200 200 -- 0 0 0 1 1 0 0 - f - 60000 a,b slow
#> /plain 200 200 -- 0 0 0 1 1 0 0 - f - 60000 a,b
#> /stats 200 200 LR 0 0 0 1 1 0 0 - - a 60000 -
#> /tlv 200 0 LR 0 0 0 1 1 0 0 - - - 60000 -
