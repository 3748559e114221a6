# All threads resume the TLS session of a server's first connection, also while that connection is still open.
# shellcheck shell=bash
# shellcheck source=/dev/null
. "$0/tls_lib.sh"
certificate site ec /CN=a.test
serve <<'C'
global
  nbthread 16
listen l
  bind 127.0.0.1:8002
  http-reuse always
  use-server old if { path /old }
  server new 127.0.0.1:8443 ssl verify none pool-purge-delay 1h
  server old 127.0.0.1:8443 ssl verify none pool-purge-delay 1h force-tlsv12 weight 0
frontend behind
  bind 127.0.0.1:8443 ssl crt site.pem
  http-request return content-type text/plain lf-string "%[ssl_fc_protocol] %[ssl_fc_is_resumed] %[src_port]\n"
C
get -H 'connection: close' '127.0.0.1:8002/{new,old}?[1-30]' | sort -u >connections
grep -c '^TLSv1.3 0' connections; grep -c '^TLSv1.2 0' connections
grep ' 1 ' connections | cut -d' ' -f1 | uniq
#> 1
#> 1
#> TLSv1.2
#> TLSv1.3
