# Bandwidth limits slow bodies down in HTTP/1.1, HTTP/2 and TCP, and lose no byte.
# RealTime: each transfer takes a second
# shellcheck shell=bash
seq 150000 >file; python3 -m http.server -b 127.0.0.1 9000 >/dev/null 2>&1 & up 9000
socat TCP-LISTEN:9001,fork EXEC:cksum & until_true eval 'ss -Hltn | grep -q :9001'
serve <<'X'
listen down
  bind 127.0.0.1:8002
  stick-table type ip size 9 store bytes_out_rate(100ms)
  filter bwlim-out own default-limit 1g default-period 100ms
  filter bwlim-out shared limit 200k key src
  http-request set-bandwidth-limit shared if { query -m beg shared }
  http-request set-bandwidth-limit own limit 100k unless { query -m beg shared }
  server s 127.0.0.1:9000
listen up
  mode tcp
  bind 127.0.0.1:8003
  filter bwlim-in own default-limit 100k default-period 100ms
  tcp-request content set-bandwidth-limit own
  server s 127.0.0.1:9001
X
slow() { local begun=${EPOCHREALTIME/./}; eval "$1"; (( ${EPOCHREALTIME/./} - begun > 600000 )) || echo "too fast: $1"; }
slow 'get 127.0.0.1:8002/file | cksum'
slow 'get --http2-prior-knowledge 127.0.0.1:8002/file | cksum'
slow 'get -Z --parallel-immediate "127.0.0.1:8002/file?shared[1-2]" 2>/dev/null | wc -c'
slow 'socat -t 30 - TCP:127.0.0.1:8003 <file'
#> 1590165092 938895
#> 1590165092 938895
#> 1877790
#> 1590165092 938895
