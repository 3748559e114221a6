# balance sticky, abnsz@ and sockpair@ on both sides, and usesrc hdr_ip.
# shellcheck shell=bash
cat >paired <<X
#!/usr/bin/env python3
import os, socket, sys
for number, end in enumerate(socket.socketpair(), 40):
    os.dup2(end.fileno(), number)
os.execv("$HAPROXY", ["$HAPROXY", *sys.argv[1:]])
X
chmod +x paired
HAPROXY=./paired serve <<'X'
frontend in
  bind 127.0.0.1:8002
  use_backend %[path,field(2,/)]
frontend out
  bind :9000 name tcp
  bind abnsz@short name abnsz
  bind sockpair@40 name pair
  http-request return content-type text/plain lf-string "%[so_name] %[src] %[dst]\n"
backend abnsz
  server s abnsz@short
backend pair
  option httpchk
  server s sockpair@41 check
backend sticky
  balance sticky
  server a 127.0.0.11:9000
  server b 127.0.0.12:9000
  server c 127.0.0.13:9000
backend last
  http-reuse always
  source 127.0.0.5 usesrc hdr_ip(X-Forwarded-For)
  server s 127.0.0.1:9000
backend first
  server s 127.0.0.1:9000 source 0.0.0.0 usesrc hdr_ip(x-forwarded-for,1)
X
get 127.0.0.1:8002/{abnsz,pair,pair} | xargs; get --abstract-unix-socket short http://a/ | xargs
until_true eval 'api show stat | grep -q ^pair,s,.*L7OK'
for step in 'enable a' 'disable a' 'enable a' 'disable b' 'enable b' 'disable c'; do
  api "${step% *} server sticky/${step#* }"; get 127.0.0.1:8002/{sticky,sticky} | uniq | cut -d. -f7
done | xargs
api add server sticky/d 127.0.0.14:9000
for value in '127.0.0.6, 127.0.0.7' 127.0.0.8; do
  get -H "X-Forwarded-For: $value" 127.0.0.1:8002/{last,first} | cut -d' ' -f2
done | xargs
#> abnsz pair pair
#> abnsz
#> 11 12 12 11 11 11
#> New server registered.
#> 127.0.0.7 127.0.0.6 127.0.0.8 127.0.0.8
