# Statistics of many servers arrive whole through each interface, also for a slow reader, and take little memory.
# shellcheck shell=bash
{ for port in 8002 8003; do
    printf 'frontend f%s\n  bind 127.0.0.1:%s\n  stats enable\n  stats uri /\n' $port $port
  done
  printf '  compression algo gzip\nbackend many\n'; seq -f '  server s%g 127.0.0.1:9' 1000; } >sections
serve <sections
peak() { awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/${p:?}/status"; }
servers() { # counts the servers of JSON in which exactly the values of the type "str" are text
  python3 -c 'import json, sys
rows = json.load(sys.stdin)
assert all((c["value"]["type"] == "str") == isinstance(c["value"]["value"], str) for row in rows for c in row)
print(sum(row[0]["objType"] == "Server" for row in rows))'
}
before=$(peak)
echo "socket: $(api show stat json | servers)"
echo "two commands: $(api 'show stat; show servers state' | grep -c 's1000')"
echo "HTTP/1.1: $(get '127.0.0.1:8002/;json' | { sleep 0.3; servers; })"
echo "HTTP/1.0: $(get -0 '127.0.0.1:8002/;json' | servers)"
echo "HTTP/2: $(get --http2-prior-knowledge '127.0.0.1:8002/;json' | servers)"
echo "gzip: $(get -H 'accept-encoding: gzip' '127.0.0.1:8003/;json' | gunzip | servers)"
echo "one connection: $(get '127.0.0.1:8002/;csv' 127.0.0.1:8002/ '127.0.0.1:8002/;csv' | grep -c '^many,s1000,')"
curl -s '127.0.0.1:8002/;json' | head -c 100000 >/dev/null
idle
echo "little memory: $(($(peak) - before < 50))"
finish
#> socket: 1000
#> two commands: 2
#> HTTP/1.1: 1000
#> HTTP/1.0: 1000
#> HTTP/2: 1000
#> gzip: 1000
#> one connection: 2
#> little memory: 1
