# An external check learns that its server uses TLS, and needs no #! line.
# shellcheck shell=bash
printf '#!/bin/sh\nenv | grep -qx HAPROXY_SERVER_SSL=1\n' >tls; echo 'exit 0' >bare; chmod +x tls bare
serve '  external-check\n  insecure-fork-wanted' <<C
backend tls
  option external-check
  external-check path /usr/bin:/bin
  external-check command $PWD/tls
  server s 127.0.0.1:9000 ssl verify none check
backend bare
  option external-check
  external-check command $PWD/bare
  server s 127.0.0.1:9000 check
C
results() { api show stat | grep ,s, | cut -d, -f1,37 | tr -d "* "; }
checked() { ! results | grep -qE ",(INI)?$"; }
until_true checked; results
#> tls,PROCOK
#> bare,PROCOK
