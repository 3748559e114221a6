# What rules see of a client's first message, and of secrets, where the configuration keeps them.
. "$0/tls_lib.sh"
certificate one ec /CN=one
cat > haproxy.cfg <<'L'
global
  tune.ssl.capture-buffer-size 96
  tune.ssl.keylog on
  ssl-default-bind-curves X25519:P-256
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout connect 60s
listen up
  bind 127.0.0.1:8001
  http-request return status 200
listen web
  bind 127.0.0.1:8443 ssl crt one.pem
  http-request return status 200 content-type text/plain lf-string "%[ssl_fc_protocol_hello_id],%[ssl_fc_cipherlist_bin(1),be2dec(-,2)],%[ssl_fc_extlist_bin(1),be2dec(-,2)],%[ssl_fc_eclist_bin(1),be2dec(-,2)],%[ssl_fc_ecformats_bin,be2dec(-,1)]\n%[ssl_fc_cipherlist_hex] %[ssl_fc_cipherlist_str] %[ssl_fc_cipherlist_xxh]\n%[ssl_fc_client_handshake_traffic_secret,length] %[ssl_fc_server_traffic_secret_0,length] %[ssl_fc_exporter_secret,length] %[ssl_fc_client_early_traffic_secret]\n"
L
"$HAPROXY" -db -f haproxy.cfg >lines 2>log & p=$!
up 8001
# These options make OpenSSL 3.5 send the same ClientHello as 3.0: it offers no compression of certificates, and a client
# that would accept TLS 1.0 announces secure renegotiation by the cipher suite 255.
same=(-min_protocol TLSv1 -cipher ECDHE-ECDSA-AES128-GCM-SHA256:@SECLEVEL=0)
if openssl s_client -help 2>&1 | grep -q no_rx_cert_comp; then same+=(-no_rx_cert_comp); fi
ask() { printf 'GET / HTTP/1.0\r\n\r\n' | openssl s_client -quiet -connect 127.0.0.1:8443 -groups X25519:P-256 "${same[@]}" "$@" 2>/dev/null | sed '1,/^\r$/d'; }
ask -ciphersuites TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384
ask -max_protocol TLSv1.2
kill $p; wait $p
#> 771,4865-4866-49195-255,11-10-35-22-23-13-43-45-51,29-23,0-1-2
#> 13011302C02B00FF TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,ECDHE-ECDSA-AES128-GCM-SHA256,TLS_EMPTY_RENEGOTIATION_INFO_SCSV 8114000271658797401
#> 96 96 96 
#> 771,49195-255,11-10-35-22-23-13,29-23,0-1-2
#> C02B00FF ECDHE-ECDSA-AES128-GCM-SHA256,TLS_EMPTY_RENEGOTIATION_INFO_SCSV 8117432152221379390
#>    
