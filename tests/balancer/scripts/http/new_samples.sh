# Fetches and converters that came after 2.6: each expression below, and what it gives.
sed -n 's/^#> \(.*\) =>.*/\1/p' "$0/$1.sh" > asked
echo '/a one' > paths; echo '10.0.0.0/8 ten' > nets
serve <<L
backend b
  stick-table type string size 10 store gpc(2)
  server s 127.0.0.1:8001
  server off 127.0.0.1:8001 disabled
frontend f
  bind 127.0.0.1:8002
  acl here src 127.0.0.1
  acl away src 10.0.0.1
  http-request track-sc0 path table b
  http-request sc-add-gpc(1,0) 5
  http-request sc-add-gpc(1,0) path,length
  http-request set-var(txn.one) int(1)
  http-request set-var(txn.three) int(3)
  http-request set-var(txn.minus) int(-1)
$(awk '{ printf "  http-request set-var(txn.v%d) \"%s\"\n", NR, $0; printf "%%[var(txn.v%d,none)]\n", NR > "page" }' asked)
  http-request return content-type text/plain lf-file page
L
get 127.0.0.1:8002/key -b 'a=1; b=2' -H 'forwarded: proto=https;host="a.test:80";for="[ab::1]:99"' |
  paste asked - | sed 's/\t/ => /; s/ $//'
finish
#> bin(01ff),base2 => 0000000111111111
#> bin(01020304050607),le2dec(:,2) => 513:1027:1541:7
#> bin(01020304050607),le2dec(-,3,1) => 197121-394500
#> str(012345),bytes(txn.one,txn.three) => 123
#> str(012345),bytes(txn.none) => none
#> str(012345),bytes(1,txn.minus) => none
#> str(012345),bytes(txn.minus) => none
#> str('Sun, 06 Nov 1994 08:49:37 GMT'),date => 784111777
#> str('Sunday, 06-Nov-94 08:49:37 GMT'),date => 784111777
#> str('Sun Nov  6 08:49:37 1994'),date => 784111777
#> str(soon),date => none
#> bin(4109),has_ctl => 0
#> bin(4109),has_ctl(any) => 1
#> bin(7f),has_ctl => 1
#> bin(7f),has_ctl(http) => 0
#> bin(02),has_ctl(0x4) => 1
#> str(/a/b),map_beg_key(paths) => /a
#> str(/z),map_str_key(paths) => none
#> ipv4(10.1.2.3),map_ip_key(nets) => 10.0.0.0/8
#> int(1700000000123),ms_utime(%T.%3N/%N/%1N) => 22:13:20.123/123000000/1
#> int(1700000000123456),us_utime(%T.%6N,-500000) => 22:13:19.623456
#> str(a=1&b&c=3),param(c) => 3
#> str(a=1&b&c=3),param(b) =>
#> str(a=1&bb=2),param(b) => none
#> str(a=1;b=2),param(b,;) => 2
#> str(for=127.0.0.1;proto=http),rfc7239_is_valid => 1
#> str(proto=custom),rfc7239_is_valid => 0
#> str(for=1.2.3.4:80),rfc7239_is_valid => 0
#> str(for=1.2.3.4;for=1.2.3.5),rfc7239_is_valid => 0
#> str(for=1.2.3.4;),rfc7239_is_valid => 0
#> str(For=1.2.3.4),rfc7239_is_valid => 0
#> str(for=1.2.3),rfc7239_is_valid => 0
#> str(other=1),rfc7239_is_valid => 0
#> str(host=a_b),rfc7239_is_valid => 0
#> str(),rfc7239_is_valid => 0
#> str(by=_a.b;for=unknown),rfc7239_field(by) => _a.b
#> str(by=_a),rfc7239_field(for) => none
#> req.fhdr(forwarded),rfc7239_field(host) => a.test:80
#> req.fhdr(forwarded),rfc7239_field(proto) => https
#> req.fhdr(forwarded),rfc7239_field(for) => [ab::1]:99
#> req.fhdr(forwarded),rfc7239_field(for),rfc7239_n2nn => ab::1
#> req.fhdr(forwarded),rfc7239_field(for),rfc7239_n2np => 99
#> str(_a:_b),rfc7239_n2np => _b
#> str(unknown),rfc7239_n2nn => unknown
#> str(1.2.3.4),rfc7239_n2np => none
#> str(1.2.3.4:70000),rfc7239_n2np => none
#> ipv6(::1),rfc7239_nn => [::1]
#> src,rfc7239_nn => 127.0.0.1
#> str(),rfc7239_nn => unknown
#> str(a),rfc7239_nn => _a
#> str(a/b),rfc7239_nn => none
#> int(3),rfc7239_nn => _3
#> int(12),rfc7239_np => 12
#> str(12),rfc7239_np => _12
#> str(),rfc7239_np => none
#> str(b/s),srv_is_up => 1
#> str(b/off),srv_is_up => 0
#> str(b/none),srv_is_up => none
#> str(k),table_inc_gpc(1,b) => 1
#> str(k),table_clr_gpc(1,b) => 1
#> str(k),table_gpc(1,b) => 0
#> sc0_key => /key
#> sc_key(1) => none
#> sc_get_gpc(1,0) => 9
#> str(hello),aes_gcm_enc(128,MTIzNDU2Nzg5MDEy,Zm9vb2Zvb29mb29wZm9vbw==,txn.tag),hex => C1EA72B95E
#> var(txn.tag) => ymR0zl25wkuM4Vaqj9IWWg==
#> int(0),x509_v_err_str => X509_V_OK
#> int(10),x509_v_err_str => X509_V_ERR_CERT_HAS_EXPIRED
#> int(999),x509_v_err_str => 999
#> acl(here,!away) => 1
#> acl(here,away) => 0
#> acl(METH_GET) => 1
#> str(x),when(acl,here) => x
#> str(x),when(!acl,here) => none
#> str(x),when(stopping) => none
#> str(x),when(normal) => x
#> req.cook_names => a,b
#> req.cook_names(+) => a+b
#> cur_client_timeout => 60000
#> fc_err_name =>
#> fc_nb_streams => 1
#> fc_settings_streams_limit => 1
#> fs.id => 0
#> act_conn,bool => 1
#> uptime,div(1000) => 0
#> txn.sess_term_state => --
