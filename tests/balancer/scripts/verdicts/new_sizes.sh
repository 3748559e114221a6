# Sizes have units, and what rules and checks can carry follows tune.bufsize and tune.http.maxhdr.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
{ many 115000; printf secret; } >page
{ printf 'HTTP/1.1 503 Away\r\ncontent-length: 115006\r\n\r\n'; cat page; } >page.http
serve 'tune.bufsize 120k\n tune.http.maxhdr 200\n tune.rcvbuf.client 48k' <<X
listen front
  bind 127.0.0.1:8002
  http-request set-header b %[req.fhdr(a)] if { path /set }
  http-request replace-header b (.*) \\1\\1 if { path /header }
  http-request replace-value b (.*) \\1\\1 if { path /value }
  http-request set-path /%[req.fhdr(a)] if { path /path }
  http-request return content-type a/b lf-string %[req.fhdr(a)] if { path /return }
  http-request wait-for-body time 60s at-least 2k
  http-request deny if { req.body -m end late }
  http-response wait-for-body time 60s
  http-response deny if { res.body -m end secret }
  option httpchk /fields
  server s 127.0.0.1:8003 check inter 60s
frontend back
  bind 127.0.0.1:8003
  http-request return content-type a/b file page if { path /page }
  http-request return content-type a/b lf-string "%[path,length] %[req.fhdr(b),length]"
$(seq -f '  http-after-response add-header x %g' 150)
frontend away
  bind 127.0.0.1:8004
  errorfile 503 page.http
X
for path in set header value path; do
  echo "$path: $(text "8002/$path" -H "a: $(many 30000)" -H "b: $(many 20000)")"
done
echo "return: $(text 8002/return -H "a: $(many 30000)" | wc -c); errorfile: $(text 8004/ | wc -c)"
echo "the end of a response: $(code 8002/page)"
exec 3<>/dev/tcp/127.0.0.1/8002
printf 'PUT / HTTP/1.1\r\nhost: a\r\nexpect: 100-continue\r\ncontent-length: 9\r\n\r\nearly' >&3
read -r _ <&3; read -r _ <&3
ss -Htnm state established sport 8002 | grep -o 'rb[0-9]*' | uniq
printf late >&3; read -r _ status _ <&3; echo "the end of a request: $status"
until_true eval 'counter front s check_status | grep -q ^L7'; counter front s check_status
#> set: 4 30000
#> header: 7 40000
#> value: 6 40000
#> path: 30001 20000
#> return: 30000; errorfile: 115006
#> the end of a response: 502
#> rb98304
#> the end of a request: 403
#> L7OK
