# Checks use h1-case-adjust, and accept the responses that traffic accepts.
# shellcheck shell=bash
cat >app.py <<'P'
import socket
s = socket.create_server(("127.0.0.1", 9000)); open("ready", "w").close()
while True:
    c = s.accept()[0]; request = c.recv(999)
    c.send((b"RTSP/1.0 200 OK" if b"/rtsp" in request else b"HTTP/1.0  200 OK" if b"/blanks" in request
            else b"HTTP/1.0 200 OK" if b"Host:" in request else b"HTTP/1.0 400 Bad") + b"\r\n\r\n"); c.close()
P
python3 app.py & until_true test -e ready
serve '  h1-case-adjust host Host' <<'C'
backend case
  option h1-case-adjust-bogus-server
  option httpchk
  http-check send hdr Host a
  server s 127.0.0.1:9000 check
backend rtsp
  option accept-unsafe-violations-in-http-response
  option httpchk /rtsp
  server s 127.0.0.1:9000 check
backend blanks
  option httpchk /blanks
  server s 127.0.0.1:9000 check
C
results() { api show stat | grep ,s, | cut -d, -f1,37 | tr -d "* "; }
checked() { ! results | grep -qE ",(INI)?$"; }
until_true checked; results
#> case,L7OK
#> rtsp,L7OK
#> blanks,L7OK
