# Log servers with TLS, the PROXY protocol and DNS; log lines as CBOR.
# shellcheck shell=bash
# shellcheck source=../tls_lib.sh
. "$0/tls_lib.sh"
certificate one ec /CN=one
python3 - <<'P' &
import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("127.0.0.1", 5353))
while True:
    query, client = s.recvfrom(512)
    record = b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x7f\0\0\2"
    s.sendto(query[:2] + b"\x81\x80\0\1\0\1\0\0\0\0" + query[12:query.index(0, 12) + 5] + record, client)
P
socat -u OPENSSL-LISTEN:9001,cert=one.pem,verify=0 - >tls 2>/dev/null &
socat -u TCP-LISTEN:9002 - >v1 &
socat -u TCP-LISTEN:9003 - >v2 &
for n in 2 3; do socat -u UDP-RECV:9004,bind=127.0.0.$n - >udp$n & done
listening() { [ "$(ss -Hltun | wc -l)" = 6 ]; }; until_true listening
serve <<'X'
resolvers dns
  nameserver n 127.0.0.1:5353
backend tls
  mode log
  server s logs.test:9001 ssl ca-file one.pem verifyhost one resolvers dns resolve-prefer ipv4 init-addr none
backend v1
  mode log
  server s 127.0.0.1:9002 send-proxy
backend v2
  mode log
  server s 127.0.0.1:9003 send-proxy-v2
backend udp
  mode log
  server s udp@127.0.0.2:9004
frontend f
  bind 127.0.0.1:8002
  log backend@tls format raw local0
  log backend@v1 format raw local0
  log backend@v2 format raw local0
  log backend@udp format raw local0
  log-format %HU
  http-request return
frontend cbor
  bind 127.0.0.1:8003
  log stdout format raw local0
  http-request return content-type a/b lf-string "%{+cbor,+bin}o %(a)[bin(00ff)] %(b)[path] %(c)[int(-300)]" if { path /b }
  http-request return content-type a/b lf-string "%{+cbor}[int(5000000000)] %{+cbor,+bin}[str(x)] %{+cbor}[bin(41)]\n"
  log-format "%{+cbor}o text %b %(ip)ci %(port)fp %(r)r %(m)HM %(CC)CC %(Tw)Tw %(ts)tsc %(hr)hr %(none)[var(txn.b)] %(e)[str()] %(t)[always_true] %(s:str)ST %(f:bool)bq %(src)[src] %(fe)f %(p)HP %(o)HPO %(q)HQ %(u)HU %(v)HV %(n:str)[int(4)] %(si)si %(sv)s"
X
until_true eval 'api show servers state tls | grep -q " 127.0.0.2 2 0 "'
get 127.0.0.1:8002/first; until_true grep -q first udp2
api set server udp/s addr 127.0.0.3 >/dev/null; get 127.0.0.1:8002/second
for f in tls v1 v2 udp3; do until_true grep -q second $f; echo "$f: $(grep -av '^Server' $f | cat -v | xargs)"; done
get 127.0.0.1:8003/b | od -An -tx1 -w99; get 127.0.0.1:8003/a
finish; tail -1 lines
#> tls: /first /second
#> v1: PROXY UNKNOWN^M /first /second
#> v2: ^M ^M ^@^M QUIT ^@^@^@/first /second
#> udp3: /second
#>  bf 61 61 5f 42 00 ff ff 61 62 62 2f 62 61 63 39 01 2b ff
#> 1B000000012A05F200 6178 5F4141FF
#> BF626970693132372E302E302E3164706F7274191F4361727F6F474554202F6120485454502F312E31FF616D7F63474554FF624343F662547720627473644C522D2D626872F6646E6F6E65F66165F66174F5617318C86166F463737263693132372E302E302E316266656463626F7261707F622F61FF616F7F622F61FF61717FFF61757F622F61FF61767F68485454502F312E31FF616E6134627369F6627376673C4E4F5352563EFF
