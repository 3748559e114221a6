# An external check works for a server on a Unix socket.
# shellcheck shell=bash
serve '  external-check\n  insecure-fork-wanted' <<C
listen b
  bind 127.0.0.1:8002
  option external-check
  external-check command /bin/true
  server s $PWD/app check inter 1s
C
for _ in $(seq 40); do api show stat | grep -q PROCOK && break; sleep 0.05; done
api show stat | grep -o PROCOK; get 127.0.0.1:8001
#> PROCOK
#> hello
