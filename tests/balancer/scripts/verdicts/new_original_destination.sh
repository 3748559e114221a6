# Behind the node's own NAT, rules, logs and servers get the address that the client asked for.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
# Needs: nftables
nft 'add table ip t; add chain ip t o { type nat hook output priority 0; }
  add rule ip t o tcp dport { 80, 81 } redirect to :8002
  add rule ip t o tcp dport 82 redirect to :9000
  add rule ip t o ip saddr 127.0.0.7 tcp dport 8001 redirect to :8003'
serve <<'X'
listen site
  bind 127.0.0.1:8002
  log stdout format raw local0
  log-format "%fi:%fp"
  http-request deny if { dst_port 81 }
  option originalto
  server s 127.0.0.6:82 send-proxy
frontend behind
  bind 127.0.0.1:9000 accept-proxy
  http-request return content-type text/plain lf-string "%[dst_port] %[hdr(x-original-to)] %[fc_dst]:%[fc_dst_port]\n"
listen through
  bind 127.0.0.1:8003
  maxconn 5
  option transparent
X
get 127.0.0.5; get --http2-prior-knowledge 127.0.0.5; code 81; echo
get --interface 127.0.0.7 127.0.0.1:8001
finish; sorted <lines
#> 80 127.0.0.5 127.0.0.6:82
#> 80 127.0.0.5 127.0.0.6:82
#> 403
#> hello
#> 127.0.0.1:81
#> 127.0.0.5:80
#> 127.0.0.5:80
