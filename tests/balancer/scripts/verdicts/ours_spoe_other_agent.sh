# One agent is dead and not marked down. Each request gets the verdict of the other.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/verdicts/lib.bash"
printf '%s\n' '[e]' 'spoe-agent a' 'groups g' 'timeout processing 100s' 'use-backend agents' \
  'spoe-message m' 'args req.hdrs req.body' 'spoe-group g' 'messages m' >spoe.conf
agent 16380
sections() { # sections LINE-OF-THE-AGENTS…
  printf '%s\n' 'frontend f' 'bind 127.0.0.1:8002' 'filter spoe engine e config spoe.conf' \
    'http-request set-header copy %[req.fhdr(x)]' 'http-request send-spoe-group e g' \
    'http-request deny if { var(txn.a.verdict) -m found }' 'http-request return' \
    'frontend closes' 'bind 127.0.0.1:9002' 'tcp-request inspect-delay 9s' 'mode tcp' \
    'tcp-request content reject if { req.len gt 0 }' \
    'backend agents' 'mode spop' 'retries 1' "$@" 'server a 127.0.0.1:9001 maxconn 1'
}
statuses() { for i in {1..8}; do code "8002/$i"; echo; done | uniq -c; }
serve < <(sections 'balance hash path' 'server dead 127.0.0.1:9')
statuses
again '' < <(sections 'retry-on all-retryable-errors' 'server dying 127.0.0.1:9002')
statuses

# The living agent is full.
again '' < <(sections 'balance first' 'server dead 127.0.0.1:9')
touch hold; rm seen
code 8002/ >first & first=$!
until_true test -s seen
code 8002/ >second & second=$!
until_true is 1 counter agents BACKEND qcur
rm hold; wait $first $second; echo "$(cat first) $(cat second)"

# An added header and a body that came early still fit a frame.
printf 'POST / HTTP/1.0\r\nx: %s\r\ncontent-length: 15000\r\n\r\n%s' "$(many 2000)" "$(many 15000)" >request
exec 3<>/dev/tcp/127.0.0.1/8002; cat request >&3; head -1 <&3 | cut -d ' ' -f 2
#>       8 403
#>       8 403
#> 403 403
#> 403
