# curl, Go and Chromium repeat requests by themselves. They get the same results and runs as behind HAProxy 3.2,
# except that a POST over which its server dies without a reset gets 502 and runs once.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
certificate; go_peer; mortal
cases() { # each has its own port, and so its own connections
  local port=8100
  for each in {curl,go,chromium}\ {h2,http/1.1}\ {GET,POST}\ {{close,keep}\ {die,reset,cut},'last close','keep hang'}; do
    echo "$((++port)) $each"
  done
}
sections() {
  cases | while read -r port _ protocol _ _ second; do
    printf '%s\n' "listen p$port" "bind 127.0.0.1:$port ssl crt site.pem alpn $protocol" 'server s 127.0.0.1:9000' \
      'http-after-response set-header access-control-allow-origin *'
    [ "$second" != hang ] || echo 'http-request set-timeout server 100ms if { path /hang }'
  done
}
observe() {
  : >seen; rm -f sock
  serve < <(sections)
  echo '<pre></pre><script type=module>const send = (url, method) =>
    fetch(url, {method}).then(async r => (await r.text(), r.status)).catch(() => "failed")' >page.html
  cases | while read -r port client _ method first second; do
    first=https://127.0.0.1:$port/$first second="https://127.0.0.1:$port/$second?$port"
    case $client in
      curl)
        status=$(curl -sk -o body "$first" --next -sk -o body -w '%{http_code}' -X "$method" "$second") || status="failed $?"
        echo "$port $status" ;;
      go) echo "$port $(./peer "$method" "$first" "$second")" ;;
      *) printf '%s\n' "await send('$first'); document.querySelector('pre').append('\n$port ', await send('$second', '$method'), '\n')" >>page.html ;;
    esac
  done >results
  echo '</script>' >>page.html
  HOME=$PWD chromium --headless --no-sandbox --no-proxy-server --disable-background-networking --ignore-certificate-errors \
    --host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE 127.0.0.1' --virtual-time-budget=600000 --dump-dom page.html 2>/dev/null |
    grep '^8' >>results
  finish
  cases | join - results | while read -r port rest; do echo "$rest, run $(grep -c "?$port" seen)"; done
}
observe >ours
HAPROXY=$0/../../tools/newest.sh observe >theirs
dies='POST keep die '
diff <(grep -Ev "$dies" theirs) <(grep -Ev "$dies" ours); grep -Ec "${dies}502, run 1$" ours; wc -l <ours
#> 6
#> 96
