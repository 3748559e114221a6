# Log lines as JSON, named items, and the usual formats as variables.
serve <<'L'
defaults
  mode http
  timeout client 60s
  log stdout format raw local0
frontend all
  bind 127.0.0.1:8002
  http-request set-var(txn.a) req.fhdr(a)
  http-request return content-type text/plain lf-string "%{+json}o %(path)[path] %(n:sint)[int(4)]"
  log-format "%{+json}o text %b %(ip)ci %(port)fp %(status)ST %(r)r %(cookie)CC %(Tw)Tw %(rc)rc %(ts)tsc %(sp)sp %(q)HQ %(hr)hr %(a)[var(txn.a)] %(none)[var(txn.b)] %(empty)[str()] %(n)[int(4)] %(i:sint)[int(4)] %(b:bool)[int(4)] %(t)[always_true] %(s:str)ST %(f:bool)bq %(x:sint)[str(x)] %(src)[src]"
frontend some
  bind 127.0.0.1:8003
  http-request return content-type text/plain string "\n$HAPROXY_HTTP_LOG_FMT\n$HAPROXY_HTTPS_LOG_FMT\n$HAPROXY_TCP_LOG_FMT\n$HAPROXY_HTTP_CLF_LOG_FMT\n$HAPROXY_TCP_CLF_LOG_FMT\n"
  log-format "text %(ip)ci %{+json}r %{+json}ST %{+json}[var(txn.b)] %(:bool){+json}[int(4)] %(:sint)[str(12x)]"
L
get '127.0.0.1:8002/a"b\c' -H $'a: x"y\\z\tü' 127.0.0.1:8003
finish; cat lines
#> {"path": "/a\"b\\c", "n": 4}
#> %ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq %hr %hs %{+Q}r
#> %ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq %hr %hs %{+Q}r %[fc_err]/%[ssl_fc_err,hex]/%[ssl_c_err]/%[ssl_c_ca_err]/%[ssl_fc_is_resumed] %[ssl_fc_sni]/%sslv/%sslc
#> %ci:%cp [%t] %ft %b/%s %Tw/%Tc/%Tt %B %ts %ac/%fc/%bc/%sc/%rc %sq/%bq
#> %{+Q}o %{-Q}ci - - [%trg] %r %ST %B "" "" %cp %ms %ft %b %s %TR %Tw %Tc %Tr %Ta %tsc %ac %fc %bc %sc %rc %sq %bq %CC %CS %hrl %hsl
#> %{+Q}o %{-Q}ci - - [%T] "TCP " 000 %B "" "" %cp %ms %ft %b %s %Th %Tw %Tc %Tt %U %ts-- %ac %fc %bc %sc %rc %sq %bq "" "" 
#> {"ip": "127.0.0.1", "port": 8002, "status": 200, "r": "GET /a#22b\\c HTTP/1.1", "cookie": "", "Tw": -1, "rc": 0, "ts": "LR--", "sp": "", "q": "", "hr": null, "a": "x\"y\\z\t\u00C3\u00BC", "none": "", "empty": "", "n": 4, "i": 4, "b": true, "t": true, "s": "200", "f": false, "x": 0, "src": "127.0.0.1"}
#> text 127.0.0.1 "GET / HTTP/1.1" 200 "" true 12x
