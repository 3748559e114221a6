# Each SPOE event of both sections, in each mode. In brackets is the last rule that ran before it.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
events=(client-session {frontend,backend}-{tcp,http}-request server-session {tcp,http}-response)
for side in F B; do
  printf '%s\n' "[$side]" "spoe-agent $side" "messages ${events[*]/#/$side.}" 'timeout processing 60s' \
    'use-backend agents'
  for e in "${events[@]}"; do printf '%s\n' "spoe-message $side.$e" 'args var(txn.last)' "event on-$e"; done
done >spoe.conf
section() { # section TITLE MODE SIDE LINES…
  printf '%s\n' "$1" "mode $2" "filter spoe engine $3 config spoe.conf" \
    "tcp-request content set-var(txn.last) str($3.content)" "${@:4}"
  [[ $* != *http* ]] || printf '%s\n' "http-request set-var(txn.last) str($3.request)" \
    "http-response set-var(txn.last) str($3.response)"
  [[ $1 = frontend* ]] || printf '%s\n' "tcp-response content set-var(txn.last) str($3.reply)" 'server s 127.0.0.1:8001'
}
agent 16380
serve < <(
  section 'frontend f2' http F 'bind 127.0.0.1:8002' 'default_backend web'
  section 'frontend f3' tcp F 'bind 127.0.0.1:8003' 'default_backend raw'
  section 'frontend f4' tcp F 'bind 127.0.0.1:8004' 'default_backend web'
  section 'frontend f5' tcp F 'bind 127.0.0.1:8005' 'default_backend web' 'tcp-request content switch-mode http'
  section 'listen l6' http F 'bind 127.0.0.1:8006'
  section 'frontend f7' tcp F 'bind 127.0.0.1:8007' 'default_backend bare'
  section 'backend web' http B
  section 'backend raw' tcp B
  printf '%s\n' 'backend bare' 'mode tcp' 'server s 127.0.0.1:8001'
  printf '%s\n' 'backend agents' 'mode spop' 'server a 127.0.0.1:9001'
)
for port in {8002..8007}; do : >seen; echo "$port: $(code "$port/")"; xargs -n 3 <seen; done
#> 8002: 200
#> F.client-session() F.frontend-tcp-request() F.frontend-http-request(F.content)
#> F.backend-tcp-request(F.request) B.backend-tcp-request(F.request) F.backend-http-request(B.content)
#> B.backend-http-request(B.content) F.server-session(B.request) B.server-session(B.request)
#> F.tcp-response(B.request) B.tcp-response(B.request) F.http-response(B.reply)
#> B.http-response(B.reply)
#> 8003: 200
#> F.client-session() F.frontend-tcp-request() F.backend-tcp-request(F.content)
#> B.backend-tcp-request(F.content) F.server-session(B.content) B.server-session(B.content)
#> F.tcp-response(B.content) B.tcp-response(B.content)
#> 8004: 200
#> F.client-session() F.frontend-tcp-request() F.frontend-http-request(F.content)
#> F.backend-tcp-request(F.content) B.backend-tcp-request(F.content) F.backend-http-request(B.content)
#> B.backend-http-request(B.content) F.server-session(B.request) B.server-session(B.request)
#> F.tcp-response(B.request) B.tcp-response(B.request) F.http-response(B.reply)
#> B.http-response(B.reply)
#> 8005: 200
#> F.client-session() F.frontend-tcp-request() F.frontend-http-request(F.content)
#> F.backend-tcp-request(F.request) B.backend-tcp-request(F.request) F.backend-http-request(B.content)
#> B.backend-http-request(B.content) F.server-session(B.request) B.server-session(B.request)
#> F.tcp-response(B.request) B.tcp-response(B.request) F.http-response(B.reply)
#> B.http-response(B.reply)
#> 8006: 200
#> F.client-session() F.frontend-tcp-request() F.frontend-http-request(F.content)
#> F.server-session(F.request) F.tcp-response(F.request) F.http-response(F.reply)
#> 8007: 200
#> F.client-session() F.frontend-tcp-request() F.backend-tcp-request(F.content)
#> F.server-session(F.content) F.tcp-response(F.content)
