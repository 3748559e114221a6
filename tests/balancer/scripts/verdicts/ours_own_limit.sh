# A limit of Buoy's own ends the request, wherever its expression stands, and is counted.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
tenfold=',regsub(a,aaaaaaaaaa,g)'
huge="str($(many 60))$tenfold$tenfold$tenfold$tenfold"
no="{ $huge -m len 1 }"
lines=(
  "http http-request deny if { $huge -m len 1 }" "http http-request allow unless $no"
  "http http-request set-var(txn.a) $huge" "http http-request set-var-fmt(txn.a) %[$huge]"
  "http http-request set-header a %[$huge]" "http http-request track-sc0 $huge"
  "http http-request deny if { str($(many 4000))$(printf ',hex%.0s' {1..15}) -m len 1 }"
  "http http-response deny if $no" "http http-after-response del-header a if $no"
  "http redirect location / if $no" "http use_backend a if $no" "http use_backend %[$huge]"
  "http use-server s if $no" "http stick on $huge" "http monitor fail if $no" "http balance hash $huge"
  "http default-server pool-conn-name $huge" "http tcp-request content reject if $no"
  "tcp tcp-request connection reject if $no" "tcp tcp-request session reject if $no"
  "tcp tcp-request content reject if $no" "tcp tcp-response content reject if $no"
  "tcp use_backend a if $no" "tcp use-server s if $no"
)
serve < <(for i in "${!lines[@]}"; do
  printf '%s\n' "listen l$i" "bind 127.0.0.1:$((8100 + i))" "mode ${lines[i]%% *}" 'stick-table type string size 9' \
    'http-request strict-mode off' "${lines[i]#* }" 'server s 127.0.0.1:8001'
  [[ ${lines[i]} != *monitor* ]] || echo 'monitor-uri /'
done; printf '%s\n' 'frontend m' 'bind 127.0.0.1:8002' 'http-request use-service prometheus-exporter')
for i in "${!lines[@]}"; do
  line=${lines[i]%%str(*}; line=${line%[{%]*}
  echo "$(code $((8100 + i))/) $(counter "l$i" FRONTEND eint) ${line% }"
done
text '8002/?scope=buoy' | grep ^buoy_balancer_internal
grep -om1 'Internal error.*' log
#> 500 1 http http-request deny if
#> 500 1 http http-request allow unless
#> 500 1 http http-request set-var(txn.a)
#> 500 1 http http-request set-var-fmt(txn.a)
#> 500 1 http http-request set-header a
#> 500 1 http http-request track-sc0
#> 500 1 http http-request deny if
#> 500 1 http http-response deny if
#> 500 2 http http-after-response del-header a if
#> 500 1 http redirect location / if
#> 500 1 http use_backend a if
#> 500 1 http use_backend
#> 500 1 http use-server s if
#> 500 1 http stick on
#> 500 1 http monitor fail if
#> 500 1 http balance hash
#> 500 1 http default-server pool-conn-name
#> 500 1 http tcp-request content reject if
#> 000 1 tcp tcp-request connection reject if
#> 000 1 tcp tcp-request session reject if
#> 000 1 tcp tcp-request content reject if
#> 000 1 tcp tcp-response content reject if
#> 000 1 tcp use_backend a if
#> 000 1 tcp use-server s if
#> buoy_balancer_internal_errors_total 25
#> Internal error in 'l0': a rule makes a text of more than 512 kB and 4 times tune.bufsize.
