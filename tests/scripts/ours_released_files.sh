# Files that an earlier release started with still start, with warnings that "zero-warning" lets pass.
# shellcheck shell=bash
# shellcheck source=tls_lib.sh
. "$0/tls_lib.sh"
certificate site rsa /CN=site; { cat site.pem; head -4 site.pem; } >cut.pem
serve '  zero-warning\n.if version_atleast(3.0)\n  ssl-provider legacy\n.endif
.if version_atleast(3.0)\n  ssl-engine a\n.endif' <<'C'
frontend f
  bind 127.0.0.1:8443 ssl crt cut.pem ciphers ECDHE-RSA-AES128-GCM-SHA256:DHE-RSA-AES128-GCM-SHA256
.if version_atleast(3.0)
  http-request return status 201 if { path /new }
.endif
.if version_before(2.8)
  http-request return status 202 if { path /old }
.else
  http-request attach-srv b/s
.endif
  http-request return status 203 if { path_reg '^/1[\w-.]+[_-\d][[:digit:]]$' } || { path_reg '(?<=/2+)x' }
C
for path in new old 1a-.-7 222x 1+; do get -k -o /dev/null -w "$path %{http_code}\n" "https://127.0.0.1:8443/$path"; done
{ echo 'set ssl cert cut.pem <<'; cat cut.pem; echo; } | socat -t 30 - ./sock | grep -o 'unable to load certificate chain'
finish
grep WARNING log | grep -o 'ssl-engine\|evaluated for HAProxy 2.6\|not valid for PCRE2\|DHE ciphers\|there is cut off'
echo '  nonsense' >>haproxy.cfg; "$HAPROXY" -c -f haproxy.cfg >/dev/null 2>&1; echo "outside a block: $?"
#> new 201
#> old 202
#> 1a-.-7 203
#> 222x 203
#> 1+ 503
#> unable to load certificate chain
#> ssl-engine
#> evaluated for HAProxy 2.6
#> evaluated for HAProxy 2.6
#> not valid for PCRE2
#> not valid for PCRE2
#> DHE ciphers
#> there is cut off
#> outside a block: 1
