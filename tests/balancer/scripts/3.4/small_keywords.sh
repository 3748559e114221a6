# Converters, stats show-version, tune.idle-pool.shared full, and stream+ before a descriptor.
# shellcheck shell=bash
# shellcheck source=../endings/lib.bash
. "$0/endings/lib.bash"
cat >inherit <<X
#!/usr/bin/env python3
import os, socket, sys
listener = socket.create_server(("127.0.0.1", 8002))
os.dup2(listener.fileno(), 9)
os.execv("$HAPROXY", ["$HAPROXY", *sys.argv[1:]])
X
chmod +x inherit
HAPROXY=./inherit serve 'tune.idle-pool.shared full' <<'X'
frontend f
  bind stream+fd@9
  http-request set-var(txn.q) query
  http-request set-var-fmt(txn.r) "[%[var(txn.q),reverse]] [%[var(txn.q),reverse_dom]] %[var(txn.q),fe_exists]"
  http-request return hdr r "%[var(txn.r)]"
backend b
frontend off
  bind 127.0.0.1:8005
  disabled
listen shown
  bind 127.0.0.1:8003
  stats hide-version
  stats show-version
listen hidden
  bind 127.0.0.1:8004
  stats show-version
  stats hide-version
X
for text in mail.Example.com:80 example.com. a..b .a a.. . '' f b shown off; do
  echo "$text: $(get -w '%header{r}' "127.0.0.1:8002/?$text")"
done
version=$(api show version)
for port in 8003 8004; do get "127.0.0.1:$port/haproxy?stats" | grep -qF "$version"; echo "$port: $?"; done
api publish backend b | grep supported
#> mail.Example.com:80: [08:moc.elpmaxE.liam] [com:80.Example.mail] 0
#> example.com.: [.moc.elpmaxe] [com.example] 0
#> a..b: [b..a] [] 0
#> .a: [a.] [] 0
#> a..: [..a] [] 0
#> .: [.] [] 0
#> : [] [] 0
#> f: [f] [f] 1
#> b: [b] [b] 0
#> shown: [nwohs] [shown] 1
#> off: [ffo] [off] 1
#> 8003: 0
#> 8004: 1
#buoy> Unknown command: 'publish backend' of HAProxy 3.4 is not supported yet.
