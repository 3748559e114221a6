# Small rules of the original that examples do not show, one a line.
for n in set file; do printf 'HTTP/1.1 503 No\r\ncontent-length: %s\r\n\r\n%s' ${#n} $n > $n.http; done
cat > servers.py <<'P'
import socketserver, time
class H(socketserver.BaseRequestHandler):
    def handle(self):
        asked, say = self.request.recv(9999), self.request.sendall
        if asked[:1] == b"0": say(bytes.fromhex("308400000010020101618400")); time.sleep(0.05); say(bytes.fromhex("0000070a010004000400"))
        elif asked[:1] == b"\0": hello = b"\x65\0\0\0\1\0\0\7version\x08\x031.0"; say(len(hello).to_bytes(4, "big") + hello)
        elif b"/old" in asked: say(b"HTTP/1.0 200 OK\r\nconnection: keep-alive\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n")
        elif b"/much" in asked: say(b"HTTP/1.1 200 OK\r\ncontent-length: 9000000\r\n\r\n" + bytes(9000000))
        else: open("held", "w"); time.sleep(500)
socketserver.ThreadingTCPServer(("127.0.0.1", 9001), H).serve_forever()
P
python3 servers.py 2>/dev/null &
until_true bash -c 'echo /old >/dev/tcp/127.0.0.1/9001' 2>/dev/null
export HERE=127.0.0.1 TEXT='content-type text/plain lf-string' LONG=$(printf %01000d 0)
sed "s,TEXT,$TEXT," > sections <<'L'
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
  timeout check 60s
  option abortonclose
  default-server inter 60s
http-errors pages
  errorfile 503 set.http
cache kept
  total-max-size 1
frontend app
  bind $HERE:8010
  bind ${HERE}:8011 accept-proxy
  http-request deny if { path /from } !{ src 127.0.0.7 }
  http-request return hdr age -x hdr cache-control max-age=60 TEXT "%[uuid()]\n" if { path /aged }
  http-request return TEXT "%[fc_pp_unique_id]\n" if { path /named }
  http-request return TEXT "%cp\n" if { path /passed }
  http-request return hdr x-up1 y TEXT "%[req.hdr_cnt(a)] of 3\n"
frontend f
  bind 127.0.0.1:8002
  option forwardfor except ::1
  option originalto except fe80::/10
  monitor-uri /alive
  unique-id-format %[query]
  errorfile 503 file.http
  errorfiles pages
  log stdout format raw local0
  log-format "%HU %ST %ts %Tw %[cur_server_timeout] %[cur_tunnel_timeout]"
  tcp-request session set-src ipv4(10.0.0.9)
  http-request set-dst-port urlp(port)
  http-request set-var(txn.v) str(usual)
  http-request set-var(txn.v) urlp(v)
  http-request set-header padded " a "
  http-request set-path /say if METH_OPTIONS
  http-request return TEXT "%[url] %[hdr(host)] %[src] %[fc_src] %[dst_port] %[var(txn.v)] <%[req.fhdr(padded)]>\n" if { path /say } || METH_CONNECT
  http-after-response set-header after yes
  use_backend %[path,bytes(1)]
backend stats
  stats uri /stats
backend head
  http-request set-method GET
  server s 127.0.0.1:8010
backend old
  server s 127.0.0.1:9001
backend much
  option splice-response
  server s 127.0.0.1:9001
backend held
  server s 127.0.0.1:9001 maxconn 1
backend passed
  option transparent
backend named
  server s 127.0.0.1:8011 send-proxy-v2 proxy-v2-options unique-id
backend aged
  http-request cache-use kept
  http-response cache-store kept
  server s 127.0.0.1:8010
backend full
  option http-buffer-request
  http-request strict-mode off if { query -m str lax }
  http-request add-header a "$LONG"
  http-request add-header a "$LONG"
  http-request add-header a "$LONG"
  server s 127.0.0.1:8010
backend checks
  option httpchk GET /from
  http-check connect addr 127.0.0.1:8010
  http-check send uri /from
  http-check expect hdr name -m reg ^X-UP.$
  server http 127.0.0.1:9 source 127.0.0.7 check
backend ldap
  mode tcp
  option ldap-check
  server ldap 127.0.0.1:9001 check proto none check-proto none
  server unix unix@nobody check
backend spop
  mode tcp
  option spop-check
  server spop 127.0.0.1:9001 check
defaults counting
  mode http
  timeout client 60s
  http-request return TEXT "%[fe_conn] here\n"
frontend own from counting
  bind 127.0.0.1:8003
L
serve '  set-var proc.v int(1)\n  max-spread-checks 1' < sections
f=127.0.0.1:8002
raw() { printf "$1" | socat -t 30 - tcp:$f,shut-none | tr -d '\r' | sed -n "$2p"; }
say() { echo "$1:" $(tr -d '\r'); }
get "$f/say?port=5&v=own" $f/say
get -X OPTIONS --request-target '*' $f
raw 'GET http://a:/say HTTP/1.1\r\nhost: a:80\r\nconnection: close\r\n\r\n' '$'
raw 'CONNECT a:443 HTTP/1.1\r\nhost: a:80\r\n\r\n' 1 | say "two default ports"
raw 'GET http://a/alive HTTP/1.0\r\n\r\n' 1 | say monitor
raw 'PUT /full HTTP/1.0\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n' 1 | say "chunks of a 1.0 client"
get -w '%{num_connects} ' $f/old{,} | say "connections after chunks of a 1.0 server"
get -I $f/head{,} | grep HTTP | say "HEAD as GET"
get -I $f/stats | grep after | say statistics
get $f/none | say "the later page"
get $f/passed?port=8010{,,} | uniq | wc -l | say "transparent connections"
get $f/named?{1,2} | say ids
get $f/aged{,} | uniq | wc -l | say "answers with a wrong age"
get 127.0.0.1:8003
for way in strict lax; do
  get -H "big: $(printf %014500d 0)" -w '%{http_code}\n' $f/full?$way | grep -E '^[0-9]' |
    say "a full buffer, $way"
done
api show stat typed | grep -E 'wrew.*:[1-9]$' | cut -d. -f1,2 | say "failed rewrites"
get $f/much >/dev/null
api show stat typed | grep -E 'spliced.*:[1-9][0-9]*$' | cut -d. -f1,5 | say spliced
echo get var proc.v | socat -t 30 - ./sock | wc -l | say "lines of get var"
curl -s $f/held?1 & first=$!; until_true test -e held
curl -s $f/held?2 & second=$!; until_true eval 'api show stat | grep -q ^held,BACKEND,1'
kill $second; until_true grep -q 'held?2' lines; kill $first; until_true grep -q 'held?1' lines
grep -E 'held|much' lines | grep ^/ | awk '{ $4 = $4 < 0 ? "never" : "waited" } 1'
until_true eval '! api show stat | grep -q INI'
api show stat | awk -F, '$1 ~ /^(checks|ldap|spop)/ && $2 != "BACKEND" { sub(/\* /, "", $37); print $2, $37 }'
until_true grep -q 'spop is DOWN' log; grep -o 'reason.*, check' log | sort -u
#> /say?port=5&v=own 127.0.0.1:8002 10.0.0.9 127.0.0.1 5 own <a>
#> /say 127.0.0.1:8002 10.0.0.9 127.0.0.1 8002 usual <a>
#> /say 127.0.0.1:8002 10.0.0.9 127.0.0.1 8002 usual <a>
#> http://a/say a 10.0.0.9 127.0.0.1 8002 usual <a>
#> two default ports: HTTP/1.1 400 Bad request
#> monitor: HTTP/1.1 200 OK
#> chunks of a 1.0 client: HTTP/1.1 200 OK
#> connections after chunks of a 1.0 server: 1 1
#> HEAD as GET: HTTP/1.1 200 OK HTTP/1.1 200 OK
#> statistics: after: yes
#> the later page: set
#> transparent connections: 1
#> ids: 1 2
#> answers with a wrong age: 2
#> 1 here
#> a full buffer, strict: 500
#> a full buffer, lax: 431
#> failed rewrites: F.4 B.13
#> spliced: F.h1_spliced_bytes_out B.h1_spliced_bytes_in
#> lines of get var: 2
#> /much 200 -- waited 60000 0
#> /held?2 -1 CQ waited 0 0
#> /held?1 400 CH waited 60000 0
#> http L7OK
#> ldap L7OK
#> unix SOCKERR
#> spop L7RSP
#> reason: Layer7 invalid response, info: "unsupported version", check
#> reason: Socket error, info: "General socket error (No such file or directory)", check
