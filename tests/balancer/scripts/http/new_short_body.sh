# A server that closes in the middle of a body counts in eresp, on which alerts rest.
# shellcheck shell=bash
python3 -c 'import socket
s = socket.create_server(("127.0.0.1", 9000))
open("ready", "w").close()
with s.accept()[0] as c:
    c.recv(4096)
    c.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nabc")' &
until_true test -e ready
serve <<<$'listen b\n  bind 127.0.0.1:8002\n  server s 127.0.0.1:9000'
get -o /dev/null 127.0.0.1:8002; idle
api show stat | grep -E '^b,(s|BACKEND)' | cut -d, -f2,15
#> no answer
#> s,1
#> BACKEND,1
