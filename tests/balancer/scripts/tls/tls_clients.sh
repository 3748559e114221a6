# Clients with certificates: who is let in, and what rules and logs know of them.
. "$0/tls_lib.sh"
certificate server ec /CN=server
certificate ca ec "/CN=Test CA"; certificate other ec "/CN=Other CA"
echo extendedKeyUsage=clientAuth >usage # With an extension, every OpenSSL makes version 3.
signed user "/C=NL/O=Org/OU=One/OU=Two/CN=user one" ca -set_serial 0x81aa -extfile usage
signed bad /CN=bad ca -set_serial 2
signed stranger /CN=stranger other
printf 'server.pem open.test\nserver.pem [verify required ca-file ca.pem] closed.test\n' > list
cat > ca.conf <<'L'
[ca]
default_ca = d
[d]
database = index
crlnumber = crlnumber
default_md = sha256
L
printf 'R\t300101000000Z\t260101000000Z\t02\tunknown\t/CN=bad\n' > index; echo 01 > crlnumber
openssl ca -config ca.conf -gencrl -crldays 30 -cert ca.pem -keyfile ca.pem -out crl.pem 2>/dev/null
proxy() { # proxy VERIFY OPTIONS of bind
  cat > haproxy.cfg <<L
global
  log stdout format raw local0
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen up
  bind 127.0.0.1:8001
  http-request return status 200
listen tls
  log global
  bind 127.0.0.1:8443 name in ssl alpn none crt server.pem $*
  log-format "%ft %sslv %sslc used=%[ssl_c_used] verify=%[ssl_c_verify] err=%[ssl_c_err]/%[ssl_c_ca_err]/%[ssl_c_ca_err_depth] resumed=%[ssl_fc_is_resumed]"
  http-request return status 200 content-type text/plain lf-string "%[ssl_fc],%[ssl_fc_has_crt],%[ssl_fc_sni],%[ssl_fc_alpn],%[ssl_fc_protocol],%[ssl_fc_use_keysize]/%[ssl_fc_alg_keysize]|%[ssl_c_s_dn]|%[ssl_c_s_dn(CN)]|%[ssl_c_s_dn(OU,2)]|%[ssl_c_s_dn(OU,-1)]|%[ssl_c_s_dn(X)]|%[ssl_c_i_dn(CN)]|%[ssl_c_serial,hex]|%[ssl_c_version]|%[ssl_c_key_alg]|%[ssl_c_sig_alg]|%[ssl_f_s_dn]|%[ssl_f_version]|%[ssl_c_sha1,hex,length]|%[ssl_c_der,hex,length]|%[ssl_c_notafter,length]|%[ssl_fc_session_key,hex,length]\n"
L
  "$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
  up 8001
}
ask() { # ask [OPTIONS of curl]
  curl -sk -m 30 --noproxy '*' --resolve '*:8443:127.0.0.1' "$@" 2>/dev/null || echo "no answer: $(curl -sk -m 30 -o /dev/null -w '%{errormsg}' --resolve '*:8443:127.0.0.1' "$@" | sed -n 's/.*\(alert [a-z ]*\).*/\1/p')"
}
lines() { # the log so far
  grep -v '^Proxy .* stopped' lines | sed -E 's/^[^ ]+ \[[^]]*\]/CLIENT [TIME]/; s/ \(error:.*//' | sorted
}
proxy verify optional ca-file ca.pem
ask --cert user.pem --http1.1 https://a.test:8443/ | sed -E 's/\|[0-9]+(\|13\|)/|N\1/'
ask --tls-max 1.2 --http1.1 https://a.test:8443/
ask --tls-max 1.2 --cert stranger.pem https://a.test:8443/
kill -USR1 $p; wait $p; lines
proxy verify required ca-file ca.pem crl-file crl.pem
ask --tls-max 1.2 https://a.test:8443/
ask --tls-max 1.2 --cert bad.pem https://a.test:8443/
kill -USR1 $p; wait $p; lines
proxy verify required ca-file ca.pem ca-ignore-err all crt-ignore-err all
ask --cert stranger.pem https://a.test:8443/ | cut -d'|' -f2
kill -USR1 $p; wait $p; lines
proxy crt-list list
hello -servername closed.test
for version in tls1_2 tls1_3; do
  printf 'GET / HTTP/1.0\r\n\r\n' | openssl s_client -ign_eof -$version -connect 127.0.0.1:8443 -servername open.test -sess_out session >/dev/null 2>&1
  hello -$version -servername open.test -sess_in session >/dev/null; grep -oE '^(New|Reused)' seen
done
kill -USR1 $p; wait $p
#> 1,1,a.test,,TLSv1.3,256/256|/C=NL/O=Org/OU=One/OU=Two/CN=user one|user one|Two|Two||Test CA|81AA|3|id-ecPublicKey|ecdsa-with-SHA256|/CN=server|1|40|N|13|96
#> 1,0,a.test,,TLSv1.2,256/256|||||||||||/CN=server|1||||96
#> no answer: alert unknown ca
#> CLIENT [TIME] tls/in: SSL client certificate not trusted
#> CLIENT [TIME] tls/in: SSL client certificate not trusted
#> tls~ TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384 used=0 verify=0 err=0/0/0 resumed=0
#> tls~ TLSv1.3 TLS_AES_256_GCM_SHA384 used=1 verify=0 err=0/0/0 resumed=0
#> no answer: alert handshake failure
#> no answer: alert certificate revoked
#> CLIENT [TIME] tls/in: SSL client certificate not trusted
#> CLIENT [TIME] tls/in: SSL client certificate not trusted
#> CLIENT [TIME] tls/in: SSL handshake failure
#> CLIENT [TIME] tls/in: SSL handshake failure
#> /CN=stranger
#> tls~ TLSv1.3 TLS_AES_256_GCM_SHA384 used=1 verify=21 err=20/0/0 resumed=0
#> CN=server ECDSA
#> Reused
#> Reused
