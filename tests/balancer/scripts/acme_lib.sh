# For scripts with ACME: a balancer that runs as nobody, in a directory that only root may write.
# shellcheck shell=bash
# shellcheck source=tls_lib.sh
. "$0/tls_lib.sh"
certificate ca ec /CN=ca -addext subjectKeyIdentifier=hash -addext basicConstraints=critical,CA:true
echo subjectAltName=IP:127.0.0.1 >ext; signed server /CN=server ca -extfile ext
listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
mock_ca() { python3 "$0/acme_ca.py" >requests 2>ca.log & until_true listens 9001; }
configure() { # configure DIRECTORY [LINES of the acme section]
  cat >haproxy.cfg <<C
global
  expose-experimental-directives
  stats socket $PWD/sock level admin
  httpclient.ssl.ca-file ca.pem
  uid 65534
  gid 65534
defaults
  mode http
  timeout client 60s
acme own
  directory $1
  curves P-256
  map virt@acme
$(printf '%b' "${2:-}")
frontend web
  bind 127.0.0.1:8080
  bind 127.0.0.1:8443 ssl
  ssl-f-use crt app.pem acme own domains app.test
  http-request set-var(txn.token) path,field(-1,/)
  http-request return content-type text/plain lf-string %[var(txn.token)].%[var(txn.token),map(virt@acme)]
C
}
start() { "$HAPROXY" -W -S "$PWD/master" -db -f haproxy.cfg >>log 2>&1 & master=$!; up 8080; }
stop() { kill "$master"; wait "$master"; }
alone() { ! echo show proc | socat -t 30 - ./master | grep -A1 'old workers' | grep -q '^[0-9]'; }
reload() { echo reload | socat -t 30 - ./master | grep -qx Success=1 || echo "no reload"; until_true alone; }
served() { openssl s_client -connect 127.0.0.1:8443 </dev/null 2>/dev/null | openssl x509 -noout "$@"; }
serves() { [ "$(served -serial)" = "serial=$1" ]; }
state() { api acme status | tail -1 | cut -f3; }
is() { [ "$(state)" = "$1" ]; }
